// problems.js - shows what stops the template's functions and routes, as the server lists it at its start.

const PROBLEMS_SHOWN = 300;

const is_stopped = (name) => Object.hasOwn(state.problems?.Stopped ?? {}, name);
const problems_of = (name) => (is_stopped(name) ? state.problems.Problems.filter((p) => p.Resource === state.problems.Stopped[name]) : []);
const stopped_mark = (name) =>
  is_stopped(name) && el("small", { className: "bad", title: problems_of(name).map((p) => p.Effect).join("\n") }, "cannot run");

function problem_row({ Resource, File, Line, Effect, Remedy }) {
  const place = [File?.split("/").at(-1), Line].filter(Boolean).join(":");
  return tr(mono(Resource, el("small", { title: File }, place)), td(el("span", { className: "bad" }, Effect), Remedy && small(Remedy)));
}

// The problems of one function, or all of them.
function problems_section(name) {
  const load = async () => (name ? problems_of(name) : state.problems.Problems);
  const section = polled(el("section", { ariaLabel: "Problems" }), load, (problems) =>
    fill(
      section,
      problems.length > 0 && [h2(plural(problems.length, "problem")), rows("problems", problems.slice(0, PROBLEMS_SHOWN).map(problem_row))],
      problems.length > PROBLEMS_SHOWN && quiet(`These are the first ${PROBLEMS_SHOWN}. The server's output has all.`),
    ),
  );
  section.poll();
  return section;
}

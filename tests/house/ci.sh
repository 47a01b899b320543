# A run of .ci/steps.sh goes on after a step that fails or hangs, lists every failure and every skip that is not allowed, and fails only
# then. It takes names of steps, and can resume. tests/run.sh counts the skips of a job.
tmp=$(mktemp -d) || exit 1
trap 'rm -rf "$tmp"' EXIT
fail() { cat "$tmp/output"; echo "$@"; exit 1; }

printf '# a reason\n\nsuite/rare: \nabsent: \n' >"$tmp/allowed"
cat >"$tmp/tier" <<'END'
set -eu
. .ci/steps.sh
steps()
{
    always setup true
    beside step linter sh -c 'echo "a.c:1:2: error: unused"; echo "a line of no interest"; exit 1'
    step first sh -c 'echo "FAILED: suite/one (2.5 s, 1.0 s CPU, status 1)"; echo "2 passed, 1 failed, 0 skipped"; exit 2'
    step absent sh -c 'echo "no tool"; exit 77'
    step empty echo '0 passed, 0 failed, 0 skipped'
    beside step killed sh -c 'kill -9 "$(cut -d " " -f 4 /proc/$PPID/stat)"'
    step skips-status sh -c 'printf "no tool"; exit 77'
    step skips-test printf 'skipped: suite/two: no server\n1 passed, 0 failed, 1 skipped\n'
    limit=1
    step hanging sleep 600
    limit=600
    step good printf 'ok: suite/slow (90.0 s, 3.0 s CPU)\nskipped: suite/rare: no tape drive\n3 passed, 0 failed, 1 skipped\n'
    step none printf 'skipped: suite/rare: no tape drive\n0 passed, 0 failed, 1 skipped\n'
    step mended sh -c 'echo "seeds $1"; test -e "$0"' "$MENDED" "$(seeds 5)"
}
run_steps "$@"
END
tier() { MENDED=$tmp/mended STEP_LOGS=$tmp/logs ALLOWED_SKIPS=$tmp/allowed SEED=$seed sh "$tmp/tier" "$@" >"$tmp/output" 2>&1; }
says() { grep -q -e "$1" "$tmp/output" || fail "the output lacks: $1"; }
started() { [ "$(sed -n 's/^== \([a-z-]*\): .* in [0-9]* s$/\1/p' "$tmp/output" | xargs)" = "$1" ] || fail "these steps must run, and no others: $1"; }

seed=20260131
cat >"$tmp/wanted" <<END
== These steps failed. Their logs are in $tmp/logs.
empty: FAILED (no test ran)
    0 passed, 0 failed, 0 skipped
first: FAILED (status 2)
    FAILED: suite/one (2.5 s, 1.0 s CPU, status 1)
hanging: FAILED (stopped after 1 s)
killed: FAILED (it left no result)
linter: FAILED (status 1)
    a.c:1:2: error: unused
mended: FAILED (status 1)
    seeds 260131000..260131004
skips-status: FAILED ($tmp/allowed does not allow a skip)
    skipped: skips-status: no tool
skips-test: FAILED ($tmp/allowed does not allow a skip)
    skipped: suite/two: no server
== To repeat them: SEED=20260131 .ci/tier empty first hanging killed linter mended skips-status skips-test
6 passed, 8 failed, 5 skipped
END
! tier || fail 'a run with failed steps succeeds'
sed -n '/^== These steps failed/,$p' "$tmp/output" | diff "$tmp/wanted" - || fail 'the list of failures is wrong'
[ "$(grep -A 2 '^== The slowest jobs' "$tmp/output" | sed 's/.* //' | xargs)" = 'jobs: suite/slow suite/one' ] || fail 'the slowest jobs are wrong'

tier good absent none || fail 'a run with allowed skips fails'
started 'setup absent good none'
says '^== none: skipped'
! tier skips || fail 'a run with other skips passes'
started 'setup skips-status skips-test'
! tier good typo || fail 'an unknown step is accepted'
says "has no step 'typo'"
started ''

! tier good mended || fail 'a failed step passes'
touch "$tmp/mended"
seed=20260201
tier --resume || fail 'the resumed run fails'
started 'setup mended'
says '^seeds 260131000'
says '^3 passed, 0 failed, 1 skipped$'

exec 8>"$tmp/logs.lock"
flock 8
! tier good || fail 'two runs share their logs'
says 'already running'
exec 8>&-
echo '(' >>"$tmp/allowed"
! tier good || fail 'a malformed list of skips is accepted'

for script in run nightly release; do
    sh .ci/$script --list >"$tmp/output" 2>&1 && [ -z "$(sort "$tmp/output" | uniq -d)" ] || fail ".ci/$script must list each of its steps once"
    sed "s/-.*//" "$tmp/output" | cat - "$tmp/output" >>"$tmp/steps"
done
for name in $(sed -n '/^| after a change/,/^$/p' tests/README.md | cut -d '|' -f 3- | grep -o '`[^`]*`' | tr -d '`'); do
    grep -qx -e "$name" "$tmp/steps" || case $name in .ci/*) ;; *) fail "tests/README.md names the step $name, which no script has" ;; esac
done

# Only these jobs test the packages, the launcher and the core's locking, so .ci/run must not leave them out.
sed '/^#/d; /^$/d; s/%/.*/' tests/nightly.txt >"$tmp/left-out"
{
    printf '%s\n' packages/python packages/node packages/go integration/aws_identity tsan/suite/threads
    ls tests/integration/develop/launcher*.sh | sed 's|.*/|integration/|; s|\.sh$||'
} >"$tmp/required"
! grep -x -f "$tmp/left-out" "$tmp/required" >"$tmp/output" || fail 'tests/nightly.txt must not name these jobs'

mkdir "$tmp/results"
sh tests/run.sh "$tmp/results" house/part sh -c 'echo "skipped: no tape drive"; echo done' >/dev/null
sh tests/run.sh "$tmp/results" house/whole sh -c 'echo "skipped: no tape"; exit 77' >/dev/null
sh tests/run.sh "$tmp/results" 2 >"$tmp/output"
printf 'skipped: house/part: no tape drive\nskipped: house/whole: no tape\n1 passed, 0 failed, 2 skipped\n' | diff - "$tmp/output" || fail 'skips are not counted'

# needs.sh runs this script in the background, where its failure would only make tests skip.
sed -n "s/^install_from_readme [a-z]* '\([^']*\)'.*/\1/p" .ci/readme-install.sh >"$tmp/patterns"
[ -s "$tmp/patterns" ] || fail 'readme-install.sh has no patterns'
while read -r pattern; do
    grep -qE "$pattern" man/guide/runtimes-and-debugging.md || fail "the guide on runtimes has no command like: $pattern"
done <"$tmp/patterns"
echo 'failures, skips, names, resuming and seeds'

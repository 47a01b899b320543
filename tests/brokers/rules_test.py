"""Shows with small made-up ledgers that each rule of rules.py can fail, and that it allows what a source may do."""
import rules
from ledger import parse

USUAL = rules.Promises(partitions=1, order="always", shares_work=True, in_flight=1, repeats_after=("killed", "outage"))
REPEAT = "only_records_in_flight_repeat"
OVERLAP = "batches_do_not_overlap"
BOTH = "begin a.1 0 1; end a.1 0 1"
SWAPPED = "begin a.1 1; end a.1 1; begin a.2 0; end a.2 0"
FIRST_AGAIN = "begin b.1 0 1; end b.1 0 1"
LAST_AGAIN = "begin b.1 1; end b.1 1"
NEW = "sent - 2; begin a.2 2; end a.2 2"
CONSUMER = {"is_consumer": True, "keys": 2}
FIRST_FAILS = "begin a.1 0; begin a.2 1; end a.1; end a.2 1"
RETRY = "retry a.9; begin a.9 0; end a.9 0"

# The rule that must fail, the ledger after "sent - 0 1; started a", and the promises that differ from the usual ones.
CASES = [
    (None, BOTH, {}),
    ("commits_pass_only_finished_records", f"committed - 1; {BOTH}", {}),
    ("a_partition_runs_in_parallel", SWAPPED, CONSUMER),
    ("others_go_on_during_a_retry", f"{FIRST_FAILS}; {RETRY}", CONSUMER),
    (None, f"sent - 3; {FIRST_FAILS}; begin a.3 3; end a.3 3; {RETRY}", CONSUMER),
    ("order_holds", f"sent - 2; {FIRST_FAILS}; begin a.3 2; end a.3 2; {RETRY}", CONSUMER),
    (None, f"{FIRST_FAILS}; stopped a; begin b.0 0; end b.0 0; {LAST_AGAIN}", CONSUMER),
    (REPEAT, f"sent - 3; {FIRST_FAILS}; begin a.3 3; end a.3 3; {RETRY}; stopped a; {LAST_AGAIN}", CONSUMER),

    ("nothing_is_lost", "begin a.1 0 1; end a.1 0", {}),
    (None, "begin a.1 0 1; end a.1 0; dead d.1 1", {}),
    ("nothing_is_invented", "begin a.1 0 1 2; end a.1 0 1 2", {}),
    ("dead_letters_have_failed", "begin a.1 0; end a.1 0; dead d.1 1", {}),
    ("dead_letters_have_failed", f"{BOTH}; dead d.1 1", {}),

    ("order_holds", SWAPPED, {}),
    ("order_holds", SWAPPED, {"order": "alone"}),
    (None, f"started b; {SWAPPED}", {"order": "alone"}),
    (None, SWAPPED, {"order": "never"}),
    (None, SWAPPED, {"partitions": 2}),
    ("order_holds", "begin a.1 1 0; end a.1 1 0", {}),
    ("order_holds", f"begin a.0 0; end a.0; {SWAPPED}", {}),
    ("order_holds", f"{BOTH}; killed a; begin b.1 1 0; end b.1 1 0", {"in_flight": 2}),
    (None, "begin a.1 0; end a.1; begin a.2 1; end a.2 1; dead d.1 0", {}),

    (OVERLAP, f"begin a.0 0; {BOTH}; end a.0", {}),
    (OVERLAP, f"begin a.0 0; outage -; {BOTH}; end a.0", {}),
    (OVERLAP, f"begin b.0 0; {BOTH}; end b.0", {}),
    (None, f"begin b.0 0; outage -; {BOTH}; end b.0", {}),
    (None, f"begin b.0 0; killed b; {BOTH}", {}),

    (REPEAT, f"{BOTH}; started b; {LAST_AGAIN}", {}),
    (REPEAT, f"{BOTH}; stopped a; {LAST_AGAIN}", {}),
    (REPEAT, f"{BOTH}; stopped a; outage -; {LAST_AGAIN}", {}),
    (None, f"{BOTH}; stopped a; {LAST_AGAIN}", {"repeats_after": rules.ANYTHING}),
    (None, f"{BOTH}; killed a; {LAST_AGAIN}", {}),
    (REPEAT, f"{BOTH}; killed a; {FIRST_AGAIN}", {}),
    (REPEAT, f"{BOTH}; killed c; {LAST_AGAIN}", {}),
    (REPEAT, f"{BOTH}; killed a; {LAST_AGAIN}; begin b.2 1", {}),
    (None, f"{BOTH}; committed - 1; killed a; {LAST_AGAIN}", {"in_flight": None}),
    (REPEAT, f"{BOTH}; committed - 2; killed a; {LAST_AGAIN}", {"in_flight": None}),
    (None, f"{BOTH}; outage -; {LAST_AGAIN}", {}),
    (REPEAT, f"{BOTH}; outage -; {FIRST_AGAIN}", {}),
    (None, f"outage -; {BOTH}; recovered -; {FIRST_AGAIN}", {}),
    (REPEAT, f"outage -; {BOTH}; {LAST_AGAIN}", {"repeats_after": ("killed",)}),
    (REPEAT, f"outage -; recovered -; {BOTH}; {LAST_AGAIN}", {}),
    (None, f"{BOTH}; late a.1; {FIRST_AGAIN}", {}),
    (REPEAT, f"begin b.1 1; {BOTH}; end b.1 1", {"order": "never"}),

    (None, f"{BOTH}; fault kill; {NEW}", {}),
    ("work_resumes", f"fault kill; {BOTH}", {}),
    ("work_resumes", f"{BOTH}; fault kill; fault join; {NEW}", {}),
    ("work_resumes", f"{BOTH}; fault kill; {NEW}", {"partitions": 2}),
    ("work_resumes", f"{BOTH}; started b; fault join; {NEW}", {}),
    (None, f"{BOTH}; started b; fault join; {NEW}", {"shares_work": False}),
]

for broken, text, changes in CASES:
    found = rules.check(parse(f"sent - 0 1; started a; {text}".split(";")), USUAL._replace(**changes))
    assert list(found) == ([broken] if broken else []), f"'{text}' with {changes} must break {broken}, but gives {found}"
for rule in rules.RULES + rules.CONSUMER_RULES:
    assert any(broken == rule.__name__ for broken, _, _ in CASES), f"no ledger breaks {rule.__name__}"
print(f"{len(CASES)} ledgers")

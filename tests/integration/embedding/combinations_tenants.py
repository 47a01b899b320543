"""The steps of combinations.py for tenants and order keys, which only a job queue has."""

import math
import time
from typing import TYPE_CHECKING

from embedding.combinations_model import UNLIMITED, Function, Job, require
from embedding.combinations_operations import LONG_PERIOD_MS, PERIOD_MS, STATES

if TYPE_CHECKING:
    from embedding.combinations import Scenario

TENANTS = ["a", "b", "a:b@c"]
MAX_TENANTS = 12  # as in combinations.c
TENANT_WEIGHTS = {"tenants": 4, "tenant_limit": 4, "tenant_rate": 2, "tenant_pause": 2, "visitors": 1}
TENANT_WEIGHTS |= {"order": 6, "order_kill": 2, "order_retry": 2}


class TenantSteps:
    def __init__(self, scenario: "Scenario") -> None:
        self.scenario, self.cluster, self.model = scenario, scenario.cluster, scenario.model
        self.random = scenario.random

    def new_job(self, function: Function, tenant: str, kind: str = "") -> Job:
        job = self.model.add(function, kind or self.random.choice(["quick", "failing", "slow", "slow"]))
        job.tenant = tenant
        return job

    def send_jobs(self, function: Function, tenants: list[str], n: int, kind: str = "") -> None:
        for _ in range(n):
            self.scenario.send(self.new_job(function, self.random.choice(tenants), kind))

    def change(self, command: str, function: Function, tenant: str, *words: object) -> None:
        """Return when all processes have the new setting."""
        name = self.scenario.any_process()
        self.cluster.tell(name, command, f"{function.name}@{tenant}", *words)
        if self.model.is_shared:
            self.scenario.await_changes(name)

    def step_tenants(self) -> None:
        self.send_jobs(self.scenario.any_function(), TENANTS, self.random.randint(2, 5))

    def step_visitors(self) -> None:
        """More tenants pass than the engine keeps, so that lanes are forgotten and their numbers reused."""
        if self.scenario.storage == "lmdb":  # it has no forget_lane
            return
        self.scenario.drain()
        function = self.scenario.any_function()
        self.set_rate(function, "*", None)
        for _ in range(MAX_TENANTS + 3):
            self.send_jobs(function, [f"visitor{self.random.randrange(2 * MAX_TENANTS)}"], 1, "quick")
            self.scenario.settle()
        self.scenario.operations.maybe_kill(self.scenario.any_process())

    # ---- limits, rates and pauses

    def step_tenant_limit(self) -> None:
        function, tenant = self.scenario.any_function(), self.random.choice(["*", "*", *TENANTS])
        limit = self.random.choice([1, 1, 2, UNLIMITED])
        self.scenario.settle()
        function.tenants.is_changing = True
        function.tenants.limits[tenant] = limit
        if limit == UNLIMITED:
            del function.tenants.limits[tenant]
        self.change("limit", function, tenant, limit)
        self.scenario.settle()
        for job in self.model.running():
            job.counts_for_tenant &= not self.model.is_shared or job.function is not function
        function.tenants.is_changing = False
        self.send_jobs(function, TENANTS[:2] if tenant == "*" else [tenant], 4, "slow")

    def set_rate(self, function: Function, tenant: str, rate: tuple[int, int] | None) -> None:
        """The rate is a number of starts and a period in milliseconds. During the change, either rate may apply."""
        tenants = function.tenants
        tenants.rates_since = math.inf
        tenants.starts.clear()
        self.change("rate", function, tenant, *(rate or (UNLIMITED, 0)))
        tenants.rates.pop(tenant, None)
        if rate:
            tenants.rates[tenant] = (rate[0], rate[1] / 1000)
        tenants.rates_since = time.monotonic()
        tenants.starts.clear()

    def step_tenant_rate(self) -> None:
        """A short rate stays for the later steps. A long one must outlast the end of a process."""
        function, tenant = self.scenario.any_function(), self.random.choice(["*", "*", "a"])
        if self.random.random() < 0.6 or not self.scenario.may_kill:
            self.set_rate(function, tenant, (2, PERIOD_MS))
            self.send_jobs(function, TENANTS[:2], 10, "quick")
            return
        self.scenario.drain()
        self.set_rate(function, tenant, (2, LONG_PERIOD_MS))
        self.send_jobs(function, ["a"], 2, "quick")
        self.scenario.settle()
        self.scenario.kill_unless_poison(self.scenario.any_process())
        self.send_jobs(function, ["a"], 2, "quick")
        self.scenario.drain()
        self.set_rate(function, tenant, None)

    def resume_all(self, function: Function) -> None:
        for tenant in list(function.tenants.paused_since):
            del function.tenants.paused_since[tenant]
            self.change("paused", function, tenant, 0)

    def step_tenant_pause(self) -> None:
        function, tenant = self.scenario.any_function(), self.random.choice(TENANTS)
        if function.tenants.paused_since:
            self.resume_all(function)
            return
        self.scenario.settle()
        self.change("paused", function, tenant, 1)
        function.tenants.paused_since[tenant] = time.monotonic()
        job = self.new_job(function, tenant, "quick")
        self.scenario.send(job)
        self.send_jobs(function, TENANTS, 3)
        if self.scenario.operations.has_new_methods:
            self.check_listing(job)

    def check_listing(self, job: Job) -> None:
        """The job waits. The pages of its tenant have it, and no job of another."""
        name = self.scenario.any_process()
        pages = [self.cluster.ask(name, "list", job.target(), STATES.index(state) + 1) for state in ("due", "scheduled")]
        listed = [self.model.jobs[int(number)] for number in " ".join(pages).split()]
        require(job in listed or not job.id, f"{job} is missing from the pages of its tenant")
        require(all(other.target() == job.target() for other in listed), f"the pages of {job.target()} are {pages}")

    # ---- order keys

    def send_in_order(self, kinds: list[str]) -> list[Job]:
        function, tenant = self.scenario.any_function(), self.random.choice(["", "a", "b"])
        key = ("order", self.random.choice("xy"))
        jobs = []
        for kind in kinds:
            jobs.append(self.new_job(function, tenant, kind))
            jobs[-1].key = key
            if self.random.random() < 0.2:
                self.scenario.send_later(jobs[-1], 0.1, is_dated=self.random.random() < 0.5)
            else:
                self.scenario.send(jobs[-1])
        return jobs

    def step_order(self) -> None:
        jobs = self.send_in_order([""] * self.random.randint(2, 5))
        if self.random.random() < 0.4:
            self.scenario.settle()
            if waiting := [job for job in jobs if not job.is_gone and not job.running_in]:
                operations = self.scenario.operations
                self.random.choice([operations.cancel, operations.run_now])(self.random.choice(waiting))

    def step_order_kill(self) -> None:
        """The kill comes while one job of a key hands over to the next."""
        jobs = self.send_in_order(["slow", "quick", "quick", "slow", "quick"])
        self.scenario.settle()
        if name := jobs[0].running_in:
            self.scenario.release(jobs[0], self.random.choice(["ok", "ok", "refuse", "fail", "snooze"]))
            if self.scenario.may_kill:
                self.scenario.kill_unless_poison(name)

    def step_order_retry(self) -> None:
        """The first job fails for good, and an operator retries it while the second is running."""
        self.scenario.operations.remove_obstacles()
        first, second, _ = self.send_in_order(["slow", "slow", "quick"])
        self.scenario.settle()
        if not first.running_in:
            return
        self.scenario.release(first, "refuse")
        self.scenario.settle()
        if not second.running_in:
            return
        job = self.model.retry(first)
        job.ready_since = time.monotonic()
        job.id = self.cluster.tell(self.scenario.any_process(), "retry", first.id)
        self.scenario.operations.maybe_kill(self.scenario.any_process())

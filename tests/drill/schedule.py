"""The faults of the random drill, and how a seed draws them.

A schedule has up to five tracks: members, links between members, links of clients, load, and tools. The steps of a
track follow each other, and the tracks overlap. The seed fixes the steps, but not the timing of real processes."""

import dataclasses
import random
import signal
import time
from collections.abc import Callable

from tests.clients.libraries import DOWNLOADS
from tests.drill import procedures
from tests.drill.application import ROUTES
from tests.drill.deployment import Deployment
from tests.drill.random_site import RandomSite
from tests.integration.servers import Server

# The last two are jetcd with its former default policy, and a client that logs in once.
LIBRARIES = [*DOWNLOADS, "pick_first", "websocket"]
# Two clients do not speak gRPC, and the proxy drops the header that has the Rust client's token.
OWN_ROUTES = {"patroni": ROUTES[:-1], "websocket": ROUTES[:-1], "rust": ROUTES[:-1], "pick_first": ROUTES[:1]}


@dataclasses.dataclass(frozen=True)
class Fault:
    name: str
    run: Callable[[RandomSite, Step], object]
    seconds: tuple[int, int]  # The range of its duration. For a procedure or a load, it is an estimate.
    weight: int = 1
    is_outage: bool = True  # It may cost a lease.
    starts_member: bool = False  # That member may lack the earlier tokens.


@dataclasses.dataclass(frozen=True)
class Step:
    fault: Fault
    pause: float  # Before it.
    seconds: float
    number: int  # Picks members and sizes.
    libraries: list[str]  # Those that it concerns.
    picked: list[str] = dataclasses.field(default_factory=list)  # The names of the members that it has hit.

    def pick(self, members: list[Server]) -> Server:
        """Each call picks the next member."""
        member = members[(self.number + len(self.picked)) % len(members)]
        self.picked.append(member.name)
        return member


def kill(site: RandomSite, step: Step) -> None:
    site.kill(member := step.pick(site.members))
    time.sleep(step.seconds)
    site.start(member)


def pause(site: RandomSite, step: Step) -> None:
    (member := step.pick(site.members)).signal(signal.SIGSTOP)
    time.sleep(step.seconds)
    member.signal(signal.SIGCONT)


def hang_leader(site: RandomSite, step: Step) -> None:
    with step.pick([site.leader()]).slow_syncs(600):
        time.sleep(step.seconds)


def hang_follower(site: RandomSite, step: Step) -> None:
    leader = site.leader()
    with step.pick([member for member in site.members if member is not leader]).slow_syncs(600):
        time.sleep(step.seconds)


def replace_machine(site: Deployment) -> None:
    member = site.in_order()[0]
    site.add_member()
    site.remove_member(member)


def procedure(name: str, run: Callable[[Deployment], object], seconds: int) -> Fault:
    """All that take more than a second start a member."""
    return Fault(name, lambda site, _: run(site), (seconds, seconds), starts_member=seconds > 1)


def between_members(name: str, begin: Callable[..., None], members: int = 1) -> Fault:
    def run(site: RandomSite, step: Step) -> None:
        begin(site, *(step.pick(site.members) for _ in range(members)))
        time.sleep(step.seconds)
        site.network.heal()

    return Fault(name, run, (2, 20))


def stall_links(site: RandomSite, step: Step) -> None:
    site.links.cuts.update(frozenset((library, "")) for library in step.libraries)
    time.sleep(step.seconds)
    site.links.heal()


def break_links(site: RandomSite, step: Step) -> None:
    """The links are down while a backlog builds up, and then unreliable."""
    site.links.breaking.update(dict.fromkeys(step.libraries, 0))
    site.load(step.number, 12, step.number % 200_000)
    time.sleep(step.seconds / 4)
    site.links.breaking.update(dict.fromkeys(step.libraries, step.number % 1_500_000))
    time.sleep(step.seconds * 3 / 4)
    site.links.heal()


def compact(site: RandomSite, step: Step) -> None:
    site.ctl("compact", str(max(1, site.revision() - step.number % 100)), done="has been compacted")


MEMBERS = [
    Fault("kill", kill, (0, 10), 4, starts_member=True),
    Fault("pause", pause, (1, 12), 3),
    Fault("leader's disk hangs", hang_leader, (3, 30), 2),
    Fault("follower's disk hangs", hang_follower, (10, 45), 4, is_outage=False),
    procedure("rolling restart", procedures.rolling_restart, 15),
    procedure("power-off of all", procedures.power_off, 4),
    procedure("renewal of certificates", Deployment.issue_certificates, 1),
    procedure("new address for one member", lambda site: procedures.move(site, site.in_order()[:1]), 5),
    procedure("replacing a machine", replace_machine, 10),
    procedure("two more members and back", procedures.grow_and_shrink, 20),
    procedure("defragmentation", lambda site: site.ctl("defrag", at=site.in_order()[0]), 1),
    procedure("backup", procedures.back_up, 1),
]
PEER_LINKS = [
    between_members("slow links", lambda site, one: site.network.delays.update({one.name: 0.3})),
    between_members("wrong MTU", lambda site, one: site.network.dropping.add(one.name)),
    between_members("one link is cut", lambda site, one, other: site.network.cut(one, other), 2),
    between_members("a member is cut off", lambda site, one: site.network.isolate(one)),
]
CLIENT_LINKS = [Fault("client links stall", stall_links, (1, 10)), Fault("client links break", break_links, (1, 20), 2)]
LOADS = [
    Fault("burst", lambda site, step: site.load(step.number, step.number % 400, 2_000), (4, 4), is_outage=False),
    Fault("large values", lambda site, step: site.load(step.number, 12, step.number % 600_000), (1, 1), 4, False),
    Fault("compaction", compact, (1, 1), is_outage=False),
]
TOOLS = [
    Fault("snapshot save", lambda site, step: site.tools.save(step.number), (1, 1), is_outage=False),
    Fault("undo", lambda site, step: site.tools.undo(step.number), (2, 2), is_outage=False),
]
# Each with its share of the schedules, and its longest pause. Some bugs show only where other faults are absent.
TRACKS = [(MEMBERS, 1, 15), (PEER_LINKS, 0.5, 40), (CLIENT_LINKS, 0.6, 20), (LOADS, 1, 15), (TOOLS, 1, 15)]


class Schedule:
    def __init__(self, seed: int, seconds: int) -> None:
        draw = random.Random(seed)
        self.seed = seed
        self.members = draw.choice((3, 3, 5))
        self.is_mixed = draw.random() < 0.25
        self.has_short_log = draw.random() < 0.5
        self.routes = {one: draw.choice(OWN_ROUTES.get(one, ROUTES)) for one in LIBRARIES}
        self.tracks: list[list[Step]] = []
        for faults, _, longest_pause in [track for track in TRACKS if draw.random() < track[1]]:
            steps: list[Step] = []
            while (left := seconds - sum(step.pause + step.seconds for step in steps)) > 1:
                fault = draw.choices(faults, [one.weight for one in faults])[0]
                libraries = draw.sample(LIBRARIES, draw.randint(1, 5)) if faults is CLIENT_LINKS else LIBRARIES
                before = min(draw.uniform(0, longest_pause), left / 2)
                steps.append(Step(fault, before, min(draw.uniform(*fault.seconds), left), draw.getrandbits(30),
                                  libraries))
            self.tracks.append(steps)

    def cut_off_by(self, step: Step) -> list[str]:
        """The libraries that the step may cost a lease."""
        # python-etcd3 opens a stream for each renewal. It cannot while its only member sends the clients away.
        if step.fault.run is hang_follower and self.routes["python"] == "one endpoint":
            return ["python"]
        return step.libraries if step.fault.is_outage else []

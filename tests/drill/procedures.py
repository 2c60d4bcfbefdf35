"""The operator's procedures. Each leaves three healthy members, so they can run in any order. Steps outside `measured`
only set the scene: their losses count, but not their failed calls and pauses."""

import dataclasses
import secrets
import time
from collections.abc import Callable
from contextlib import AbstractContextManager, nullcontext

from tests.drill.deployment import SETTLE_SECONDS, Deployment, Outcome, wait_for
from tests.integration.servers import Server, free_ports
from tests.integration.switchboard import Switchboard

# MetaStore compares open connections with changed certificate files every ten seconds.
RELOAD_SECONDS = 11
SHORT_LIFE_SECONDS = 8
REACTION_SECONDS = 15


def restart_each(site: Deployment) -> None:
    for member in site.in_order():
        site.restart(member)


def rolling_restart(site: Deployment) -> None:
    with site.measured():
        restart_each(site)


def rolling_upgrade(site: Deployment) -> None:
    for member in site.members:
        member.binary = site.setup.server
    rolling_restart(site)


def return_after_absence(site: Deployment) -> None:
    member = site.in_order()[0]
    site.stop(member)
    site.ask_client("fill")
    with Switchboard([member], 0.04, bytes_per_second=2_000_000):
        with site.measured():
            site.launch(member)
            # The application forgets its backoff, so that it uses the member as early as a new client would.
            site.ask_client("redial")
            wait_for(member.name, lambda: site.is_ready(member))
        site.stop(member)
    member.peer_listen_port = member.peer_port
    site.start(member)
    time.sleep(SETTLE_SECONDS)


def renew_certificates(site: Deployment) -> None:
    """The second renewal comes after the expiry of the certificates that opened the connections."""
    def renew_until_ready() -> bool:
        site.issue_certificates(SHORT_LIFE_SECONDS)
        return all(map(site.is_ready, site.members))

    for member in site.in_order():
        site.stop(member)
        site.issue_certificates(SHORT_LIFE_SECONDS)
        site.launch(member)
        wait_for(member.name, renew_until_ready, interval=1)
    time.sleep(SETTLE_SECONDS)
    site.issue_certificates()
    with site.measured():
        time.sleep(SHORT_LIFE_SECONDS - SETTLE_SECONDS)
        site.issue_certificates()
        time.sleep(RELOAD_SECONDS)


def change_ca(site: Deployment) -> None:
    """etcd reads its CAs only at startup."""
    old, new = site.authority, site.next_authority
    with site.measured():
        site.trust(old, new)
        if site.setup.is_etcd:
            restart_each(site)
        site.authority, site.next_authority = new, old
        site.issue_certificates()
        time.sleep(RELOAD_SECONDS)
        site.trust(new)
        if site.setup.is_etcd:
            restart_each(site)
        else:
            time.sleep(RELOAD_SECONDS)


def update_peer_url(site: Deployment, member: Server) -> None:
    site.ctl("member", "update", site.id_of(member), f"--peer-urls={member.peer_url}")


def turn_on_peer_tls(site: Deployment) -> None:
    with site.measured():
        for member in site.members:
            member.arguments += site.tls_flags("--peer-")
        restart_each(site)
        for member in site.in_order():
            member.peer_scheme = "https"
            update_peer_url(site, member)
            site.restart(member)


def move(site: Deployment, members: list[Server]) -> None:
    """All updates come before the first restart."""
    ports = free_ports(2 * len(members))
    with site.measured():
        for member in members:
            member.peer_port = member.peer_listen_port = ports.pop()
            update_peer_url(site, member)
        for member in members:
            member.client_port = ports.pop()
            site.restart(member)


def replace_each_machine(site: Deployment) -> None:
    with site.measured():
        for member in site.in_order():
            site.add_member()
            site.remove_member(member)


def grow_and_shrink(site: Deployment) -> None:
    with site.measured():
        site.add_member()
        site.add_member()
        for member in site.in_order()[:2]:
            site.remove_member(member)


def compact_and_defragment(site: Deployment) -> None:
    site.ask_client("fill")
    with site.measured():
        site.ctl("compact", "--physical", str(site.ask_client("watched")), done="has been compacted")
        for member in site.in_order():
            site.ctl("defrag", at=member)


def back_up(site: Deployment) -> None:
    with site.measured():
        site.ctl("snapshot", "save", str(site.folder / "backup.db"), at=site.in_order()[-1])


def change_password(site: Deployment) -> None:
    password = secrets.token_hex()
    with site.measured():
        site.ctl("user", "passwd", "app", "--interactive=false", stdin=password + "\n")
        site.write("password", password)


def power_off(site: Deployment) -> None:
    """The page cache survives this. The simulator and tests/engine also lose unsynced data."""
    with site.measured():
        for member in site.members:
            site.kill(member)
        site.start(*site.members)


def lasting(fault: Callable[[Deployment, Server, Server], AbstractContextManager[None] | None],
            ) -> Callable[[Deployment], None]:
    """`fault` gets the leader and a follower. No operator comes. Calls and pauses count from 15 s after its start."""
    def run(site: Deployment) -> None:
        site.ask_client("spread")
        leader = site.leader()
        term = site.status(leader)["raftTerm"]
        with fault(site, leader, next(one for one in site.members if one is not leader)) or nullcontext():
            for _ in range(2):
                time.sleep(REACTION_SECONDS)
                noticed = site.ask_client("sample")
        site.network.heal()
        site.outcome = Outcome(**noticed, elections=site.status(site.leader())["raftTerm"] - term)

    return run


@dataclasses.dataclass(frozen=True)
class Procedure:
    name: str
    run: Callable[[Deployment], None]
    begins_with_release: bool = False
    begins_without_peer_tls: bool = False
    lease_seconds: int | None = None  # The shortest lease that must survive a lasting fault.

    @property
    def is_fault(self) -> bool:
        return self.lease_seconds is not None

    @property
    def needs_new_cluster(self) -> bool:
        return self.begins_with_release or self.begins_without_peer_tls or self.is_fault


PROCEDURES = [
    Procedure("rolling upgrade from 0.10", rolling_upgrade, begins_with_release=True),
    Procedure("turning on peer TLS", turn_on_peer_tls, begins_without_peer_tls=True),
    Procedure("rolling restart", rolling_restart),
    Procedure("return over a slow link", return_after_absence),
    Procedure("renewal of certificates", renew_certificates),
    Procedure("change of the CA", change_ca),
    Procedure("new address for one member", lambda site: move(site, site.in_order()[-1:])),
    Procedure("new addresses for all", lambda site: move(site, site.in_order())),
    Procedure("replacing each machine", replace_each_machine),
    Procedure("three to five members and back", grow_and_shrink),
    Procedure("compaction and defragmentation", compact_and_defragment),
    Procedure("backup", back_up),
    Procedure("change of a password", change_password),
    Procedure("power-off of all", power_off),
    Procedure("sick: leader's links are slow",
              lasting(lambda site, leader, _: site.network.delays.update({leader.name: 0.3})), lease_seconds=10),
    Procedure("sick: leader's MTU is wrong",
              lasting(lambda site, leader, _: site.network.dropping.add(leader.name)), lease_seconds=30),
    Procedure("sick: follower's disk hangs", lasting(lambda _, __, one: one.slow_syncs(600)), lease_seconds=30),
    Procedure("sick: leader's disk hangs", lasting(lambda _, leader, __: leader.slow_syncs(600)), lease_seconds=30),
    Procedure("sick: one link is cut", lasting(lambda site, *pair: site.network.cut(*pair)), lease_seconds=30),
]

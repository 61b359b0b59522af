"""Takes fixes out of the runtime, to show that the simulation finds the bugs behind them."""

from __future__ import annotations

from comitia.impl.runtime.storage.lineage import Lineage
from comitia.impl.runtime.storage.roster import Origin, Roster


def _accept_any_folder() -> None:
    """Let a member with a wiped or restored folder vote."""
    Lineage.loss = lambda _self, _seen: None


def _trust_the_node_list() -> None:
    """Take the first members of the cluster from the node list of each start, and do not compare them."""
    read_notes = Roster.__init__

    def forget_origin(self, notebook, origin, **options) -> None:
        read_notes(self, notebook, origin, **options)
        self.origin = origin

    Roster.__init__ = forget_origin
    Origin.difference = lambda _self, _other: None


REVERTS = {"wiped-members": _accept_any_folder, "edited-node-lists": _trust_the_node_list}

"""Safe changes of the HotStuff core."""

from dataclasses import replace

from comitia.impl.hotstuff import HotStuffCore

from .change import SafeChange


class ExponentialPacemaker(HotStuffCore):
    """Lengthens the timeout by half with each view that commits nothing, up to a limit, as DiemBFT's pacemaker does.

    It is safe because no safety rule depends on time.
    """

    VIEWS_PER_COMMIT = 3
    MAX_EXPONENT = 6

    @property
    def _timeout_ticks(self):
        failed_views = max(0, self.position.view - self.last_view - self.VIEWS_PER_COMMIT)
        return int(self.config.view_ticks * 1.5 ** min(failed_views, self.MAX_EXPONENT))


class TwoChain(HotStuffCore):
    """Locks on its highest certificate, and commits after two consecutive certified views, as HotStuff-2 does.

    `HotStuffTree.tla` proves it safe, with `ChainLength = 2`.
    """

    def _learn(self, certificate):
        block = self._tree.get(certificate.vote.block)
        if block is None:
            return
        if certificate.vote.view > self.position.high.vote.view:
            self.position = replace(self.position, high=certificate, locked=certificate)
            self._record_step("Learn", block)
        if block.header.view == block.justify.vote.view + 1:
            self._commit(self._tree.get(block.header.parent), certificate)


TWO_CHAIN_RULES = (
    ("HotStuff.tla", "CASE Phases = 1 -> Parent(b)", "CASE Phases = 1 -> b"),
    (
        "HotStuff.tla",
        """x.view = ViewOf(b) + 2} :
            /\\ ViewOf(x.parent) = ViewOf(b) + 1
            /\\ Parent(x.parent) = b
""",
        "x.view = ViewOf(b) + 1} :\n            /\\ x.parent = b\n",
    ),
)

CHANGES = (SafeChange(ExponentialPacemaker), SafeChange(TwoChain, TWO_CHAIN_RULES))

"""Safe changes of the Tendermint core, modelled on CometBFT."""

from comitia.impl.tendermint import TendermintCore
from comitia.impl.tendermint.messages import Precommit

from .change import SafeChange


class SkipsNeedlessTimeout(TendermintCore):
    """Starts the next round once a quorum has precommitted nil, as CometBFT skips a timeout that no vote can help.

    It is safe because the specification allows the next round after any quorum of precommits.
    """

    def _precommit(self):
        round_ = self.position.round
        if self._is_commit(self._ballots.votes_for(Precommit, round_, None)):
            self._start_round(round_ + 1)
            return True
        return super()._precommit()


class GossipsVotes(TendermintCore):
    """Sends the proposal and all votes of its round to one peer after another, like CometBFT's gossip routines.

    It is safe because the network may duplicate any message, and a signature holds whoever delivers it.
    """

    PERIOD_TICKS = 4

    def _ask(self):
        super()._ask()
        turn, remainder = divmod(self._ticks, self.PERIOD_TICKS)
        if remainder or not self.others:
            return
        peer = self.others[turn % len(self.others)]
        round_ = self.position.round
        if round_ in self._proposals:
            self._send(self._proposals[round_], peer)
        for vote in self._ballots:
            if vote.content.round == round_ and vote.sender != peer:
                self._send(vote, peer)


CHANGES = SafeChange(SkipsNeedlessTimeout), SafeChange(GossipsVotes)

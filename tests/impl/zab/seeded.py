"""Variants of the Zab core that each lack one safety rule. The conformance tests must detect them."""

from __future__ import annotations

from dataclasses import replace

from comitia.impl.zab import ZabCore


class AcknowledgesTwice(ZabCore):
    def _may_accept(self, epoch):
        return epoch >= self.history.accepted_epoch


class OffersOldEpochs(ZabCore):
    def _next_epoch(self):
        return max(1, self._highest_epoch)


class LeadsWithAnyHistory(ZabCore):
    def _is_behind(self, leader, follower):
        return False


class KeepsItsHistory(ZabCore):
    def _take_over(self, intake, epoch):
        if intake.last < self.history.last:
            intake.keep = self.history.last
            intake.transactions.clear()
        super()._take_over(intake, epoch)


class EntersTooEarly(ZabCore):
    def _on_part(self, part):
        self.history.current_epoch = part.epoch
        super()._on_part(part)


class FollowsOldLeaders(ZabCore):
    def _is_old(self, epoch):
        return False


class LogsWithGaps(ZabCore):
    def _comes_next(self, after):
        return True


class CommitsWhatItBeganWith(ZabCore):
    def _held_by_quorum(self, acked):
        return max(self._initial_last, super()._held_by_quorum(acked))


class DeliversWhatItLogs(ZabCore):
    def _learn(self, committed):
        super()._learn(self.history.last)


class ReadsAtOnce(ZabCore):
    def _read(self, context):
        self._reads.confirm_at_once(self.committed, context)


class LessThanHalfIsEnough(ZabCore):
    def __init__(self, node_id, peers, draw_timeout_ticks, durable=None):
        super().__init__(node_id, peers, draw_timeout_ticks, durable)
        self._quorum = (len(peers) + 1) // 2


def forgets_its_epoch(node_id, peers, draw_timeout_ticks, durable=None):
    if durable is not None:
        durable = replace(durable, accepted_epoch=durable.current_epoch)
    return ZabCore(node_id, peers, draw_timeout_ticks, durable)


def forgets_its_last_transaction(node_id, peers, draw_timeout_ticks, durable=None):
    if durable is not None:
        durable = replace(durable, transactions=durable.transactions[:-1])
    return ZabCore(node_id, peers, draw_timeout_ticks, durable)


SEEDED = {
    "acknowledges an epoch twice": AcknowledgesTwice,
    "offers old epochs": OffersOldEpochs,
    "leads with any history": LeadsWithAnyHistory,
    "keeps its history": KeepsItsHistory,
    "enters too early": EntersTooEarly,
    "follows old leaders": FollowsOldLeaders,
    "logs with gaps": LogsWithGaps,
    "commits what it began with": CommitsWhatItBeganWith,
    "delivers what it logs": DeliversWhatItLogs,
    "reads at once": ReadsAtOnce,
    "less than half is enough": LessThanHalfIsEnough,
    "forgets its epoch": forgets_its_epoch,
    "forgets its last transaction": forgets_its_last_transaction,
}

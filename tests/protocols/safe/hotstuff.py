"""Safe changes of the HotStuff core."""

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


CHANGES = (SafeChange(ExponentialPacemaker),)

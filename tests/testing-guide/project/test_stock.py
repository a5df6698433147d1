from collections.abc import Callable

import pytest


@pytest.mark.parametrize("_", range(4))
def test_starts_from_the_seed(sell: Callable[[], int], _: int) -> None:
    assert sell() == 6


@pytest.fixture(scope="class")
def sold_before(sell: Callable[[], int]) -> None:
    assert sell() == 6


@pytest.mark.quorate_share_data
@pytest.mark.usefixtures("sold_before")
class TestSharing:
    @pytest.mark.parametrize("_", range(2))
    def test_keeps_the_data_of_its_fixture(self, sell: Callable[[], int], _: int) -> None:
        assert sell() < 6

"""Seeded events with the fields of Nexmark.

No two events have the same time and no two bids the same price, so every rank is deterministic.
"""

import json
import random
from collections.abc import Iterator
from datetime import datetime, timedelta

# The bursts cross the hours that q14 distinguishes, and midnight.
BURSTS = [datetime(2024, 2, 28, hour, 59, 30) for hour in (18, 19, 23)]
EVENTS_PER_BURST = 1_500
# Divides a second, so that some events are on the edge of a window.
STEP = timedelta(milliseconds=40)
# Less than the suite's watermark delay of four seconds, so that no event is late.
MAX_DISORDER = timedelta(seconds=3)

PERSON, AUCTION, BID = range(3)
FIRST_ID = 1_000
# Persons and auctions are chosen from the latest ones, or from those that are about to arrive.
RECENT = 30
UPCOMING = 2
# This bidder's bids are exactly one gap of q11 apart.
PUNCTUAL_BIDDER = 1
SESSION_GAP = timedelta(seconds=10)


def lines(seed: int) -> list[str]:
    """Returns the events as JSON, in the order of arrival."""
    rng = random.Random(seed)
    arrivals = [(time + MAX_DISORDER * rng.random(), json.dumps(event)) for time, event in events(rng)]
    return [line for _, line in sorted(arrivals)]


def events(rng: random.Random) -> Iterator[tuple[datetime, dict[str, object]]]:
    times = [start + STEP * number for start in BURSTS for number in range(EVENTS_PER_BURST)]
    person = FIRST_ID
    auction = FIRST_ID
    for number, time in enumerate(times):
        common = {"dateTime": timestamp(time), "extra": None if rng.random() < 0.05 else word(rng)}
        if number % 50 == 0:
            person += 1
            yield time, {"event_type": PERSON, "person": new_person(rng, person) | common}
        elif number % 50 <= 3:
            auction += 1
            fields = new_auction(rng, auction, near(rng, person), time)
            yield time, {"event_type": AUCTION, "auction": fields | common}
        else:
            # The remainder makes the price unique.
            price = int(10 ** rng.uniform(-0.5, 4.3)) * len(times) + number
            bidder = PUNCTUAL_BIDDER if number % (SESSION_GAP // STEP) == 4 else near(rng, person)
            fields = new_bid(rng, near(rng, auction), bidder, price)
            yield time, {"event_type": BID, "bid": fields | common}


def new_person(rng: random.Random, person: int) -> dict[str, object]:
    return {
        "id": person,
        "name": word(rng),
        "emailAddress": f"{word(rng)}@example.com",
        "creditCard": str(rng.randrange(10**16)),
        "city": word(rng),
        "state": rng.choice(["AZ", "CA", "ID", "OR", "WA"]),
    }


def new_auction(rng: random.Random, auction: int, seller: int, time: datetime) -> dict[str, object]:
    return {
        "id": auction,
        "itemName": word(rng),
        "description": word(rng),
        "initialBid": rng.randrange(1_000),
        "reserve": rng.randrange(1_000, 100_000),
        "expires": timestamp(time + STEP * rng.randrange(1, 400)),
        "seller": seller,
        "category": rng.randrange(10, 15),
    }


def new_bid(rng: random.Random, auction: int, bidder: int, price: int) -> dict[str, object]:
    path = "/".join(word(rng) for _ in range(rng.randrange(1, 5)))
    parameters = rng.choice(["", "&channel_id=", f"&channel_id={rng.randrange(100)}&page=2"])
    return {
        "auction": auction,
        "bidder": bidder,
        "price": price,
        "channel": rng.choice(["Apple", "Google", "Facebook", "Baidu", "channel-1", "channel-2"]),
        "url": f"https://example.com/{path}?query=1{parameters}",
    }


def near(rng: random.Random, latest: int) -> int:
    return rng.randint(latest - RECENT, latest + UPCOMING)


def word(rng: random.Random) -> str:
    return "".join(rng.choices("abcčdeC", k=rng.randrange(9)))


def timestamp(time: datetime) -> str:
    return time.isoformat(" ", "milliseconds")

"""Plots a soak test's latency, memory, file descriptors and disk space over time."""

import collections
import math

from soak_verdict import Ledger
from svg import GRID, box, line, picture, text

WIDTH, LEFT, RIGHT = 760, 60, 140
PANEL_HEIGHT, TITLE_HEIGHT, AXIS_HEIGHT = 100, 36, 50
SPANS = 90  # of the run; each has one point of latency
COLOURS = {"SDK": "#2b6cb0", "HTTP": "#1a7f37", "DynamoDB": "#bf5700", "node 1": "#8250df", "node 2": "#d1242f",
           "largest node": "#8c959f"}
Series = dict[str, list[tuple[float, float]]]


def latencies(ledger: Ledger, share: float) -> Series:
    """By client: the milliseconds within which this share of each span's calls ended, successful or not."""
    span, series = (ledger.end - ledger.start) / SPANS, {}
    for client in filter(ledger.calls.__contains__, COLOURS):
        spans = collections.defaultdict(list)
        for call in ledger.calls[client]:
            if ledger.start <= call.start < ledger.end:
                spans[(call.start - ledger.start) // span].append(1000 * (call.end - call.start))
        series[client] = [(ledger.start + (place + 0.5) * span, sorted(times)[math.ceil(share * len(times)) - 1])
                          for place, times in sorted(spans.items())]
    return series


def round_up(number: float) -> float:
    unit = 10.0 ** math.floor(math.log10(max(number, 1)))
    return next(step * unit for step in (1, 2, 3, 4, 6, 8, 10) if step * unit >= number)


def plot(ledger: Ledger) -> str:
    def x_of(time: float) -> float:
        return LEFT + (time - ledger.start) / (ledger.end - ledger.start) * (WIDTH - LEFT - RIGHT)

    panels = {"median latency, ms": latencies(ledger, 0.5), "99th percentile of latency, ms": latencies(ledger, 0.99), **ledger.samples}
    shapes, bottom = [], 0
    for title, series in panels.items():
        bottom += TITLE_HEIGHT + PANEL_HEIGHT
        top = round_up(max((amount for points in series.values() for _, amount in points), default=1))
        shapes.append(text(LEFT, bottom - PANEL_HEIGHT - 8, title[0].upper() + title[1:], weight="bold"))
        for share in (0, 0.5, 1):
            y = bottom - share * PANEL_HEIGHT
            shapes += [box(LEFT, y, WIDTH - LEFT - RIGHT, 1, GRID), text(LEFT - 6, y + 4, f"{share * top:,g}", "end")]
        for place, (name, points) in enumerate(series.items()):
            y = bottom - PANEL_HEIGHT + 8 + 16 * place
            shapes += [line([(x_of(time), bottom - amount / top * PANEL_HEIGHT) for time, amount in points], COLOURS[name]),
                       box(WIDTH - RIGHT + 12, y - 5, 14, 3, COLOURS[name]), text(WIDTH - RIGHT + 32, y, name)]
    shapes += [box(x_of(fault.start), bottom + 3, 1, 5, "#1f2328") for fault in ledger.faults]
    minutes = (ledger.end - ledger.start) / 60
    shapes += [text(x_of(ledger.start + 60 * minute), bottom + 22, f"{minute} min", "middle")
               for minute in range(0, int(minutes) + 1, max(1, round(minutes / 6)))]
    shapes.append(text(LEFT, bottom + 42, f"Ticks: the {len(ledger.faults)} faults. Nodes 1 and 2 and the clients never restart."))
    return picture(WIDTH, bottom + AXIS_HEIGHT, shapes)

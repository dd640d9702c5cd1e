"""Dates, times and durations between ISO 8601 as the database writes it and the types of Neo4j's driver."""

import datetime as dt
import re
from typing import Any

import pytz  # type: ignore[import-untyped, unused-ignore]
from neo4j.time import Date, DateTime, Duration, Time

NANOSECONDS = 1_000_000_000

_TIME = re.compile(r"(\d\d):(\d\d)(?::(\d\d)(?:\.(\d+))?)?(Z|[+-][\d:]+)?(?:\[(.+)\])?")
_DURATION = re.compile(r"P(?:(-?\d+)Y)?(?:(-?\d+)M)?(?:(-?\d+)D)?(?:T(?:(-?\d+)H)?(?:(-?\d+)M)?(?:(-?)(\d+)(?:\.(\d+))?S)?)?")


def _groups(pattern: re.Pattern[str], text: str) -> tuple[str, ...]:
    found = pattern.fullmatch(text)
    if found is None:
        raise ValueError("its form is unknown")
    return found.groups("")


def _fraction(digits: str) -> int:
    return int(digits.ljust(9, "0"))


def _offset_seconds(text: str) -> int:
    if text == "Z":
        return 0
    seconds = sum(int(part) * unit for part, unit in zip(text[1:].split(":"), (3600, 60, 1)))
    return -seconds if text[0] == "-" else seconds


def _fixed_zone(offset: str) -> Any:
    # The driver's types hold offsets of whole minutes, and it rounds down too.
    return pytz.FixedOffset(_offset_seconds(offset) // 60)


def read_date(text: str) -> Date:
    """Reads a date."""
    year, month, day = map(int, text.rsplit("-", 2))
    return Date(year, month, day)


def read_time(text: str) -> Time:
    """Reads a time of day, with or without an offset."""
    hour, minute, second, fraction, offset, _ = _groups(_TIME, text)
    return Time(int(hour), int(minute), int(second or 0), _fraction(fraction), _fixed_zone(offset) if offset else None)


def read_datetime(text: str) -> DateTime:
    """Reads a date with a time, and with an offset and a zone if it has them."""
    day, _, time = text.partition("T")
    year, month, day_of_month = map(int, day.rsplit("-", 2))
    hour, minute, second, fraction, offset, name = _groups(_TIME, time)
    at = dt.datetime(year, month, day_of_month, int(hour), int(minute), int(second or 0))
    if offset:
        # The way through UTC picks the right one of the two hours when clocks go back.
        at = (at - dt.timedelta(seconds=_offset_seconds(offset))).replace(tzinfo=dt.UTC)
        at = at.astimezone(pytz.timezone(name) if name else _fixed_zone(offset))
    return DateTime(at.year, at.month, at.day, at.hour, at.minute, at.second, _fraction(fraction), at.tzinfo)


def read_duration(text: str) -> Duration:
    """Reads a duration, each of whose parts has its own sign."""
    *whole, sign, seconds, fraction = _groups(_DURATION, text)
    years, months, days, hours, minutes = (int(part or 0) for part in whole)
    rest = (int(seconds or 0) * NANOSECONDS + _fraction(fraction)) * (-1 if sign else 1)
    return Duration(years=years, months=months, days=days, hours=hours, minutes=minutes, nanoseconds=rest)


def nanosecond(value: dt.time | dt.datetime | Time | DateTime) -> int:
    """The fraction of the second. A timestamp of pandas splits it into microseconds and nanoseconds."""
    if isinstance(value, (Time, DateTime)):
        return value.nanosecond
    return value.microsecond * 1000 + int(getattr(value, "nanosecond", 0))


def zone_name(zone: dt.tzinfo | None) -> str | None:
    """The IANA name of a zone of pytz or zoneinfo."""
    return getattr(zone, "zone", None) or getattr(zone, "key", None)


def write_date(value: dt.date | Date | DateTime) -> str:
    """Writes the date."""
    return f"{value.year:04}-{value.month:02}-{value.day:02}"


def write_time(value: dt.time | dt.datetime | Time | DateTime) -> str:
    """Writes the time of day, and the offset if there is a zone."""
    text = f"{value.hour:02}:{value.minute:02}:{value.second:02}.{nanosecond(value):09}"
    if value.tzinfo is None:
        return text
    offset = (value.to_native() if isinstance(value, (Time, DateTime)) else value).utcoffset()
    if offset is None or offset.microseconds:
        raise ValueError(f"{value!r} needs a fixed offset of whole seconds")
    minutes, seconds = divmod(abs(offset).seconds, 60)
    text += f"{'-' if offset.days < 0 else '+'}{minutes // 60:02}:{minutes % 60:02}"
    return f"{text}:{seconds:02}" if seconds else text


def write_datetime(value: dt.datetime | DateTime) -> str:
    """Writes date, time and offset, but not the name of the zone."""
    return f"{write_date(value)}T{write_time(value)}"


def write_duration(months: int, days: int, nanoseconds: int) -> str:
    """Writes a duration without passing through a float."""
    seconds, fraction = divmod(abs(nanoseconds), NANOSECONDS)
    return f"P{months}M{days}DT{'-' if nanoseconds < 0 else ''}{seconds}.{fraction:09}S"

"""The servers of this suite record their usage five times a second."""
import dataclasses
import os
from unittest import mock

import pytest

from tests.harness.program import ENVIRONMENT

# The caller's git could sign with another key, and a proxy would get the requests that are meant for loopback.
ISOLATION = {"GIT_CONFIG_GLOBAL": os.devnull, "GIT_CONFIG_NOSYSTEM": "1", "no_proxy": "127.0.0.1", "NO_PROXY": "127.0.0.1"}


@pytest.fixture(scope="module")
def shared_program(shared_program):
    with mock.patch.dict(os.environ, ISOLATION), mock.patch.dict(ENVIRONMENT, ISOLATION):
        yield dataclasses.replace(shared_program, settings={"RETROGRAPH_USAGE_INTERVAL": "200ms"})

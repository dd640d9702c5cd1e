"""Stands for a tap that is killed: interrupt.py TYPE COMMAND…

Passes on the messages of the command up to the first of that type from the hundredth record on, and then kills it and itself.
"""
import json
import os
import signal
import subprocess
import sys

if __name__ == "__main__":
    with subprocess.Popen(sys.argv[2:], stdout=subprocess.PIPE) as tap:
        assert tap.stdout
        records = 0
        for line in tap.stdout:
            sys.stdout.buffer.write(line)
            kind = json.loads(line)["type"]
            records += kind == "RECORD"
            if records >= 100 and kind == sys.argv[1]:
                break
        tap.kill()
    sys.stdout.buffer.flush()
    assert tap.returncode == -signal.SIGKILL, "the tap has ended before it could be killed"
    print(f"killed after {records} records", file=sys.stderr, flush=True)
    os.kill(os.getpid(), signal.SIGKILL)

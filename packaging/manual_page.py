"""Prints the server's manual page, with the commands and flags that its --help lists.

Usage: manual_page.py METASTORE SETTINGS"""

import re
import subprocess
import sys

HEAD = r"""
.TH METASTORE 1
.SH NAME
metastore \- a replicated key\-value store that replaces etcd
.SH SYNOPSIS
.B metastore
.RI [ command ]
.RI [ flag ...]
.SH DESCRIPTION
Serves one member of a cluster, with etcd's v3 API and flags.
.PP
"""

TAIL = r"""
.SH SIGNALS
SIGTERM and SIGINT stop the member after the calls under way have been answered.
SIGUSR1 keeps a copy of the flight recorder's trace.
.SH FILES
.TP
.I SETTINGS
Settings of the systemd service, as variables.
.TP
.I /var/lib/metastore
Data of the systemd service.
.SH SEE ALSO
.BR etcdctl (1),
.BR systemctl (1)
"""


def escaped(text: str) -> str:
    text = text.replace("\\", r"\e").replace("-", r"\-")
    return r"\&" + text if text.startswith((".", "'")) else text


def page(help_text: str, settings: str) -> str:
    """The help has a paragraph for each command, one about the syntax of flags, and one for each group of flags."""
    paragraphs = help_text.split("\n\n")[1:]
    commands = [paragraph for paragraph in paragraphs if paragraph.startswith("  metastore")]
    syntax, *groups = paragraphs[len(commands):]
    parts = [HEAD.lstrip(), escaped(syntax), "\n.SH COMMANDS"]
    for command in commands:
        usage, text = command.split("\n", 1)
        parts.append(f"\n.TP\n.B {escaped(usage.strip())}\n{escaped(text.strip())}")
    parts.append("\n.SH FLAGS")
    for group in groups:
        parts.append(f"\n.SS {escaped(group.partition(':')[0])}")
        for name, default, text in re.findall(r"  --(\S+) '(.*)'\n    (.*)", group):
            value = f" (default: {escaped(default)})" if default else ""
            parts.append(f"\n.TP\n.B \\-\\-{escaped(name)}\n{escaped(text)}{value}")
    return "".join(parts) + TAIL.replace("SETTINGS", escaped(settings))


def main() -> None:
    help_text = subprocess.run([sys.argv[1], "--help"], check=True, capture_output=True, text=True).stdout
    print(page(help_text, sys.argv[2]), end="")


if __name__ == "__main__":
    main()

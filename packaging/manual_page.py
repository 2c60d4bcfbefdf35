"""Prints the server's manual page, with the flags that its --help lists.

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
.RI [ flag ...]
.br
.B metastore top
.br
.B metastore snapshot
.RB { save | status | restore }
.I FILE
.br
.B metastore revert \-\-data\-dir
.I DIR
.br
.B metastore migrate \-\-from
.I ETCD_DATA_DIR
.br
.B metastore trace
.RB { save | redact }
.I DIR
.br
.B metastore wal dump
.I DIR
.SH DESCRIPTION
Serves one member of a cluster, with etcd's v3 API and flags.
A data directory of etcd is converted at the start.
.B top
shows what fills the store and which clients load it,
.B revert
gives a stopped member back to etcd,
.B snapshot
saves, checks or restores a backup, and
.B migrate
makes a new cluster of the data of a stopped etcd member; all list their flags with \-\-help.
.B trace
copies the flight recorder's trace.
.B wal dump
prints the log of a stopped member.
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
    """The help is paragraphs, and then each flag: its name and default, and below it what it does."""
    introduction, _, flags = help_text.partition("\n  --")
    parts = [HEAD.lstrip(), escaped(introduction.split("\n\n")[-1].strip()), "\n.SH FLAGS"]
    for name, default, text in re.findall(r"  --(\S+) '(.*)'\n((?:    .*\n)+)", "  --" + flags):
        value = f" (default: {escaped(default)})" if default else ""
        parts.append(f"\n.TP\n.B \\-\\-{escaped(name)}\n{escaped(' '.join(text.split()))}{value}")
    return "".join(parts) + TAIL.replace("SETTINGS", escaped(settings))


def main() -> None:
    help_text = subprocess.run([sys.argv[1], "--help"], check=True, capture_output=True, text=True).stdout
    print(page(help_text, sys.argv[2]), end="")


if __name__ == "__main__":
    main()

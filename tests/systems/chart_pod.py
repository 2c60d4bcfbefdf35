"""Prints the Helm chart's pod as a static pod, for guest/kubelet.sh. It needs helm.

A kubelet without an apiserver has no config maps, volume claims or pod network, so the chart's pod gets substitutes."""

import json
import subprocess
from pathlib import Path
from typing import Any

import yaml  # type: ignore[import-untyped]

ROOT = Path(__file__).resolve().parents[2]


def chart_pod() -> dict[str, Any]:
    values = "image.repository=localhost/metastore,image.tag=test,replicas=1,memory=256Mi,archive.enabled=true"
    text = subprocess.check_output(["helm", "template", "metastore", str(ROOT / "packaging/helm/metastore"),
                                    "--namespace=default", "--set", values])
    objects = {one["kind"]: one for one in yaml.safe_load_all(text) if one}
    spec = objects["StatefulSet"]["spec"]["template"]["spec"]
    member = spec["containers"][0]
    member["env"] = [{"name": "POD_NAME", "value": "metastore-0"},
                     {"name": "INITIAL_CLUSTER", "value": objects["ConfigMap"]["data"]["initial-cluster"]}]
    spec["volumes"] = [{"name": mount["name"], "emptyDir": {}} for mount in member["volumeMounts"]]
    spec["hostNetwork"] = True
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "metastore"}, "spec": spec}


if __name__ == "__main__":
    print(json.dumps(chart_pod()))

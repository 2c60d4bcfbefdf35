apiVersion: v2
name: metastore
description: A MetaStore cluster whose members replace themselves after the loss of a volume
type: application
version: 0.5.0

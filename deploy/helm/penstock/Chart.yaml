apiVersion: v2
name: penstock
description: Moves changes from databases into search engines and data lakes
type: application
version: 0.2.0
home: https://github.com/penstockio/penstock

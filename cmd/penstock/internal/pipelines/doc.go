// Package pipelines has the commands that check and manage pipelines: plan, verify, cutover and pipeline.
package pipelines

// Package shards tells apart the tables of a source whose change events share a topic, as after ByLogicalTableRouter.
// Such tables are altered one after the other, so a sink must not compare the columns of one with those of another.
package shards

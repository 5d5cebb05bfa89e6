// Package topics has the commands for topics and messages: topic, group, message, mqtt and bus.
package topics

// Package rocketmq has the tests in which RocketMQ's official clients use the bundled broker, and those that compare
// the broker with RocketMQ.
package rocketmq

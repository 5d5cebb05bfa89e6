// Package rocketproxy calls the gRPC proxies of RocketMQ 5, with the service definitions of the official Go client.
//
// That client's producer and consumer are not used. They send and acknowledge one message a call, take their TLS
// settings from global variables, and keep their sockets when they are stopped.
package rocketproxy

// Package eventbus has the tests in which whole servers route events. Their webhooks are servers of the tests, on 127.0.0.1.
package eventbus

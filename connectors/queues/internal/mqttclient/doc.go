// Package mqttclient is a connection to an MQTT broker, on the packets of Eclipse Paho.
//
// Paho's own client does not tell the outcome of a message unless its sender waits for it, and sends acknowledgements
// on a timer. This one leaves both to its caller, and keeps no session state. It also speaks MQTT 3.1.1, whose packets
// legacy.go converts.
package mqttclient

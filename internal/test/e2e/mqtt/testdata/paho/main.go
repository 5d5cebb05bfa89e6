// Command paho uses both of Paho's libraries for Go. clients_test.go says what it does.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log"
	"net/url"
	"os"

	"github.com/eclipse/paho.golang/autopaho"
	"github.com/eclipse/paho.golang/paho"
	mqtt "github.com/eclipse/paho.mqtt.golang"
)

var (
	id       = os.Getenv("ID")
	password = os.Getenv("PASSWORD")
	server   = &url.URL{Scheme: os.Getenv("SCHEME"), Host: "127.0.0.1:" + os.Getenv("PORT")}
	commands = make(chan string, 3)
)

func main() {
	ca, err := os.ReadFile(os.Getenv("CA"))
	must(err)
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(ca)
	if file := os.Getenv("CERT"); file != "" {
		certificate, err := tls.LoadX509KeyPair(file, file)
		must(err)
		config.Certificates = []tls.Certificate{certificate}
	}

	if os.Getenv("VERSION") == "5" {
		useVersion5(context.Background(), config)
	} else {
		useVersion311(config)
	}
}

func useVersion5(ctx context.Context, config *tls.Config) {
	options := autopaho.ClientConfig{ServerUrls: []*url.URL{server}, TlsCfg: config, KeepAlive: 30, OnConnectError: must}
	options.ClientID = id
	if password != "" {
		options.ConnectUsername, options.ConnectPassword = "fleet", []byte(password)
	}
	options.OnPublishReceived = append(options.OnPublishReceived, func(r paho.PublishReceived) (bool, error) {
		commands <- fmt.Sprintf("%d %s", r.Packet.QoS, r.Packet.Payload)
		return true, nil
	})
	client, err := autopaho.NewConnection(ctx, options)
	must(err)
	must(client.AwaitConnection(ctx))

	_, err = client.Subscribe(ctx, &paho.Subscribe{Subscriptions: []paho.SubscribeOptions{{Topic: "commands/" + id, QoS: 2}}})
	must(err)
	for qos := range byte(3) {
		_, err := client.Publish(ctx, &paho.Publish{Topic: "data/" + id, QoS: qos, Payload: fmt.Append(nil, "data-", qos)})
		must(err)
	}
	printCommands()
	must(client.Disconnect(ctx))
}

func useVersion311(config *tls.Config) {
	await := func(token mqtt.Token) {
		token.Wait()
		must(token.Error())
	}
	options := mqtt.NewClientOptions().AddBroker(server.String()).SetClientID(id).SetTLSConfig(config).SetProtocolVersion(4)
	if password != "" {
		options.SetUsername("fleet").SetPassword(password)
	}
	client := mqtt.NewClient(options)
	await(client.Connect())

	await(client.Subscribe("commands/"+id, 2, func(_ mqtt.Client, m mqtt.Message) {
		commands <- fmt.Sprintf("%d %s", m.Qos(), m.Payload())
	}))
	for qos := range byte(3) {
		await(client.Publish("data/"+id, qos, false, fmt.Sprint("data-", qos)))
	}
	printCommands()
	client.Disconnect(1000)
}

func printCommands() {
	for range 3 {
		fmt.Println(<-commands)
	}
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

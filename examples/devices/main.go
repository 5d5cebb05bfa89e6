// Command devices simulates thermostats. Each is an MQTT client that publishes its temperature, and obeys the commands
// "heat" and "off". README.md says how to run it.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"math"
	"math/rand/v2"
	"net/url"
	"os"
	"os/signal"
	"sync"
	"sync/atomic"
	"time"

	"github.com/eclipse/paho.golang/autopaho"
	"github.com/eclipse/paho.golang/paho"
)

func main() {
	address := flag.String("address", "127.0.0.1:1883", "the MQTT listener of the broker")
	count := flag.Int("count", 10, "how many devices there are")
	flag.Parse()

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	var running sync.WaitGroup
	for i := range *count {
		t := &thermostat{id: fmt.Sprint("thermostat-", i+1), temperature: 18}
		running.Go(func() { t.run(ctx, *address) })
	}
	running.Wait()
}

type thermostat struct {
	id          string
	temperature float64
	isHeating   atomic.Bool
}

type reading struct {
	Device      string    `json:"device"`
	Time        time.Time `json:"time"`
	Temperature float64   `json:"temperature"`
	IsHeating   bool      `json:"heating"`
}

// run publishes a reading each second until ctx ends.
func (t *thermostat) run(ctx context.Context, address string) {
	client, err := autopaho.NewConnection(ctx, autopaho.ClientConfig{
		ServerUrls:            []*url.URL{{Scheme: "mqtt", Host: address}},
		KeepAlive:             30,
		SessionExpiryInterval: 3600, // commands wait so many seconds for a device that is offline
		OnConnectError:        func(err error) { log.Printf("%s: %v", t.id, err) },
		OnConnectionUp:        func(client *autopaho.ConnectionManager, _ *paho.Connack) { go t.subscribe(ctx, client) },
		ClientConfig: paho.ClientConfig{
			ClientID:          t.id,
			OnPublishReceived: []func(paho.PublishReceived) (bool, error){t.obey},
		},
	})
	if err != nil {
		log.Fatal(err)
	}

	for client.AwaitConnection(ctx) == nil && ctx.Err() == nil {
		payload, _ := json.Marshal(t.measure()) // a reading can always be encoded
		_, err := client.Publish(ctx, &paho.Publish{Topic: "devices/" + t.id + "/readings", QoS: 1, Payload: payload})
		if err != nil {
			log.Printf("%s: publishing a reading: %v", t.id, err)
		}
		time.Sleep(time.Second)
	}
	<-client.Done()
}

func (t *thermostat) subscribe(ctx context.Context, client *autopaho.ConnectionManager) {
	commands := paho.SubscribeOptions{Topic: "devices/" + t.id + "/commands", QoS: 1}
	if _, err := client.Subscribe(ctx, &paho.Subscribe{Subscriptions: []paho.SubscribeOptions{commands}}); err != nil {
		log.Printf("%s: subscribing to commands: %v", t.id, err)
	}
}

func (t *thermostat) obey(received paho.PublishReceived) (bool, error) {
	command := string(received.Packet.Payload)
	log.Printf("%s has got the command %q", t.id, command)
	if command == "heat" || command == "off" {
		t.isHeating.Store(command == "heat")
	}
	return true, nil
}

func (t *thermostat) measure() reading {
	isHeating, target := t.isHeating.Load(), 18.0
	if isHeating {
		target = 24
	}
	t.temperature += (target-t.temperature)/10 + rand.NormFloat64()/10
	return reading{t.id, time.Now().UTC(), math.Round(t.temperature*100) / 100, isHeating}
}

// Command go publishes events with the CloudEvents SDK, and prints those that it receives; see clients_test.go.
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"log"
	"net/http"
	"os"

	cloudevents "github.com/cloudevents/sdk-go/v2"
)

func main() {
	url, port := os.Args[1], os.Args[2]
	go func() { log.Fatal(http.ListenAndServe("127.0.0.1:"+port, http.HandlerFunc(receive))) }()

	client, err := cloudevents.NewClientHTTP(cloudevents.WithTarget(url))
	must(err)
	for id, ctx := range map[string]context.Context{
		"binary":     cloudevents.WithEncodingBinary(context.Background()),
		"structured": cloudevents.WithEncodingStructured(context.Background()),
	} {
		if result := client.Send(ctx, newEvent(id)); !cloudevents.IsACK(result) {
			log.Fatal(result)
		}
	}

	request, err := cloudevents.NewHTTPRequestFromEvents(context.Background(), url, []cloudevents.Event{newEvent("batch")})
	must(err)
	_, err = http.DefaultClient.Do(request)
	must(err)
	select {}
}

func newEvent(id string) cloudevents.Event {
	e := cloudevents.NewEvent()
	e.SetID(id)
	e.SetSource("/go")
	e.SetType("order")
	e.SetExtension("region", "eu")
	must(e.SetData(cloudevents.ApplicationJSON, map[string]string{"city": "Köln"}))
	return e
}

func receive(_ http.ResponseWriter, r *http.Request) {
	e, err := cloudevents.NewEventFromHTTPRequest(r)
	must(err)
	must(e.Validate())

	var data struct{ City string }
	must(json.NewDecoder(bytes.NewReader(e.Data())).Decode(&data))
	fmt.Println(e.ID(), e.Extensions()["region"], data.City)
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

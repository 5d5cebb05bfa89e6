package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/rest/api"
)

// applyDocuments shows a document of documents.yaml, and creates that pipeline.
func (d *demo) applyDocuments() error {
	if _, err := d.db.Query("ALTER TABLE shop.orders ADD INDEX (customer_id), ADD INDEX (product_id)"); err != nil {
		return err
	}
	template, err := os.ReadFile(filepath.Join(d.dir, "documents.yaml"))
	if err != nil {
		return err
	}
	text := strings.NewReplacer("${DB_PORT}", strconv.Itoa(d.db.Port), "${ELASTICSEARCH_URL}", d.search).Replace(string(template))
	file, err := pipelinefile.Parse([]byte(text))
	if err != nil {
		return err
	}

	preview, err := d.client.PreviewPipeline(d.ctx, file, 1)
	if err != nil {
		return err
	}
	fmt.Printf("%s\npenstock pipeline preview -f documents.yaml\n%s\n", text, preview.Samples[0].Documents)
	fmt.Println("penstock pipeline apply -f documents.yaml")
	_, err = d.client.ApplyPipeline(d.ctx, file)
	return err
}

// renameProduct finds orders by the name of their product, before and after that changes.
func (d *demo) renameProduct() error {
	if err := d.awaitOrdersOf("Melon", "melon"); err != nil {
		return err
	}

	const rename = "UPDATE shop.products SET name = 'Cantaloupe' WHERE name = 'Melon'"
	fmt.Println("MariaDB>", rename)
	if _, err := d.db.Query(rename); err != nil {
		return err
	}
	if err := d.awaitOrdersOf("Cantaloupe", "cantaloupe"); err != nil {
		return err
	}
	if err := d.awaitOrdersOf("Melon", "melon"); err != nil {
		return err
	}

	_, err := d.client.DeletePipeline(d.ctx, "search", api.PipelineRequest{}) // alter.sql drops a column that it joins by
	return err
}

// awaitOrdersOf waits until a search for a word finds as many orders as the database has for a product.
func (d *demo) awaitOrdersOf(product, word string) error {
	want, err := d.db.Query("SELECT count(*) FROM shop.orders JOIN shop.products p ON p.id = product_id WHERE name = '" + product + "'")
	if err != nil {
		return err
	}

	query := `{"query":{"match":{"product.name":"` + word + `"}}}`
	return d.await("the orders are found by "+word, func() (bool, error) {
		found, err := d.count("orders", query)
		if err != nil || strconv.Itoa(found) != strings.TrimSpace(want) {
			return false, nil //nolint:nilerr // not yet
		}
		fmt.Printf("GET /orders/_count %s: %d orders\n", query, found)
		return true, nil
	})
}

package main

import (
	"fmt"
	"os"
	"strings"

	"github.com/penstockio/penstock/internal/test/testenv"
)

// dimension is a way in which a table can grow.
type dimension struct {
	title string
	sizes []int
	table func(size int) (rows int, query string) // the query has a column id
}

// scaleSection loads tables of growing sizes from PostgreSQL into Iceberg, once each, and draws bin/sync-scale.svg. The longest
// table has so many rows.
func scaleSection(rows, _ int) error {
	server, err := startPostgres()
	if err != nil {
		return err
	}
	defer server.Stop()

	values := max(rows/300_000, 1)
	dimensions := []dimension{
		{"rows of 10 columns", []int{rows / 10, rows / 3, rows}, func(size int) (int, string) { return size, wideRows(size, 10) }},
		{fmt.Sprintf("columns, in %d rows", rows/100), []int{20, 70, 200}, func(size int) (int, string) {
			return rows / 100, wideRows(rows/100, size)
		}},
		{"values of 2 MB", []int{values, 3 * values, 10 * values}, func(size int) (int, string) {
			const random = "(select string_agg(md5(j::text), '') v from generate_series(1, 65536) j) r"
			return size, fmt.Sprintf("select i id, i || v as v from generate_series(1, %d) i, %s", size, random)
		}},
	}

	costs := make([][]cost, len(dimensions))
	for i, d := range dimensions {
		fmt.Printf("\n%s, from PostgreSQL into iceberg\n", d.title)
		for _, size := range d.sizes {
			count, query := d.table(size)
			c, err := loadQuery(server, count, query)
			if err != nil {
				return fmt.Errorf("%d %s: %w", size, d.title, err)
			}
			c.print(fmt.Sprint(size), count, "row")
			costs[i] = append(costs[i], c)
		}
	}
	return os.WriteFile("bin/sync-scale.svg", []byte(plotScale(dimensions, costs)), 0o644)
}

// wideRows returns a query for rows whose columns take turns in their types.
func wideRows(rows, columns int) string {
	forms := []string{
		"i %% (50000 + %d)",
		"'note %d for ' || i",
		"timestamp '2026-01-01' + (i + %d) * interval '1 s'",
		"i / (%d + 0.5)::float8",
	}

	list := []string{"i id"}
	for n := 1; n < columns; n++ {
		list = append(list, fmt.Sprintf(forms[n%len(forms)]+" as c%[1]d", n))
	}
	return fmt.Sprintf("select %s from generate_series(1, %d) i", strings.Join(list, ", "), rows)
}

func loadQuery(server *testenv.Postgres, rows int, query string) (cost, error) {
	err := postgresDatabase(server).exec("drop table if exists grown", "create table grown as "+query,
		"alter table grown add primary key (id)", "vacuum analyze grown", "checkpoint")
	if err != nil {
		return cost{}, err
	}
	return postgresSource(server, rows).loadIntoLake("iceberg").run()
}

// plotScale returns an SVG with the time and the memory of each dimension. All axes begin at 0.
func plotScale(dimensions []dimension, costs [][]cost) string {
	const width, height, margin = 220.0, 110.0, 45.0
	figures := []struct {
		unit string
		of   func(cost) float64
	}{{"s", func(c cost) float64 { return c.seconds }}, {"MB", func(c cost) float64 { return c.residentMB }}}

	var svg strings.Builder
	fmt.Fprintf(&svg, `<svg xmlns="http://www.w3.org/2000/svg" width="%.0f" height="%.0f" font-family="sans-serif" font-size="11" `+
		`text-anchor="middle"><rect width="100%%" height="100%%" fill="white"/>`+"\n",
		float64(len(dimensions))*(width+margin)+margin, float64(len(figures))*(height+margin)+margin)

	for column, d := range dimensions {
		left := margin + float64(column)*(width+margin)
		fmt.Fprintf(&svg, `<text x="%.0f" y="16" font-weight="bold">%s</text>`+"\n", left+width/2, d.title)

		for row, figure := range figures {
			bottom, highest := float64(row+1)*(height+margin), 0.0
			for _, c := range costs[column] {
				highest = max(highest, figure.of(c))
			}

			var points []string
			for i, size := range d.sizes {
				value := figure.of(costs[column][i])
				x, y := left+width*float64(size)/float64(d.sizes[len(d.sizes)-1]), bottom-height*value/highest
				points = append(points, fmt.Sprintf("%.0f,%.0f", x, y))
				fmt.Fprintf(&svg, `<circle cx="%.0f" cy="%.0f" r="3"/>`, x, y)
				fmt.Fprintf(&svg, `<text x="%.0f" y="%.0f">%.0f %s</text>`, x, y-7, value, figure.unit)
				fmt.Fprintf(&svg, `<text x="%.0f" y="%.0f">%d</text>`+"\n", x, bottom+14, size)
			}
			fmt.Fprintf(&svg, `<path d="M%.0f,%.0fv%.0fh%.0f" fill="none" stroke="gray"/>`, left, bottom-height, height, width)
			fmt.Fprintf(&svg, `<polyline points="%s" fill="none" stroke="steelblue" stroke-width="2"/>`+"\n", strings.Join(points, " "))
		}
	}
	return svg.String() + "</svg>\n"
}

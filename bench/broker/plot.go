package main

import (
	"bytes"
	"fmt"
	"math"
	"slices"
)

// The layout of the plot, in pixels. It has a panel for each figure, in two columns.
const (
	panelWidth, panelHeight = 400, 220
	axesLeft, axesTop       = 60, 30 // within a panel
	axesWidth, axesHeight   = 310, 150
	legendHeight            = 30
)

var armColors = map[string]string{penstockArm: "#0969da", kafkaArm: "#bc4c00"}

// plotQueues returns an SVG image of some figures over the number of queues.
func plotQueues(arms []*queueArm, counts []int) []byte {
	figures := []string{plainRate, createSeconds, killedSeconds, peakResidentInMiB}

	var svg bytes.Buffer
	fmt.Fprintf(&svg, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" font-family="sans-serif" font-size="11">`+"\n",
		2*panelWidth, legendHeight+len(figures)/2*panelHeight)
	svg.WriteString(`<rect width="100%" height="100%" fill="white"/>` + "\n")
	for i, a := range arms {
		fmt.Fprintf(&svg, `<text x="%d" y="20" font-size="13" fill="%s">● %s</text>`+"\n", axesLeft+100*i, armColors[a.name], a.name)
	}

	for i, figure := range figures {
		fmt.Fprintf(&svg, `<g transform="translate(%d,%d)">`+"\n", i%2*panelWidth+axesLeft, legendHeight+i/2*panelHeight+axesTop)
		plotPanel(&svg, figure, arms, counts)
		svg.WriteString("</g>\n")
	}
	svg.WriteString("</svg>\n")
	return svg.Bytes()
}

// plotPanel draws one figure. The number of queues has a logarithmic scale, and the figure a linear one from 0.
func plotPanel(svg *bytes.Buffer, figure string, arms []*queueArm, counts []int) {
	const gridLines = 4

	highest := 0.0
	for _, a := range arms {
		for _, queues := range counts {
			if v := a.median(queues, figure); v > highest {
				highest = v
			}
		}
	}
	step := roundUp(highest / gridLines)
	fewest, most := float64(slices.Min(counts)), float64(slices.Max(counts))
	x := func(queues int) float64 {
		return axesWidth * math.Log(float64(queues)/fewest) / max(math.Log(most/fewest), 1)
	}
	y := func(v float64) float64 { return axesHeight * (1 - v/(step*gridLines)) }

	fmt.Fprintf(svg, `<text y="-12" font-size="13">%s</text>`+"\n", figure)
	for i := range gridLines + 1 {
		v := step * float64(i)
		fmt.Fprintf(svg, `<path d="M0 %.0fh%d" stroke="#ddd"/><text x="-8" y="%.0f" text-anchor="end">%.6g</text>`+"\n",
			y(v), axesWidth, y(v)+4, v)
	}
	for _, queues := range counts {
		fmt.Fprintf(svg, `<text x="%.0f" y="%d" text-anchor="middle">%d</text>`+"\n", x(queues), axesHeight+16, queues)
	}
	fmt.Fprintf(svg, `<text x="%d" y="%d" text-anchor="middle">queues</text>`+"\n", axesWidth/2, axesHeight+31)

	for _, a := range arms {
		var points []byte
		for _, queues := range counts {
			if v := a.median(queues, figure); !math.IsNaN(v) {
				points = fmt.Appendf(points, "%.0f,%.0f ", x(queues), y(v))
				fmt.Fprintf(svg, `<circle cx="%.0f" cy="%.0f" r="3" fill="%s"/>`, x(queues), y(v), armColors[a.name])
			}
		}
		fmt.Fprintf(svg, `<polyline points="%s" fill="none" stroke="%s" stroke-width="2"/>`+"\n", points, armColors[a.name])
	}
}

// roundUp returns the next number that is 1, 2, 3 or 5 times a power of ten.
func roundUp(v float64) float64 {
	if v <= 0 {
		return 1
	}
	power := math.Pow(10, math.Floor(math.Log10(v)))
	for _, factor := range []float64{1, 2, 3, 5} {
		if factor*power >= v {
			return factor * power
		}
	}
	return 10 * power
}

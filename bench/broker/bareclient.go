package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/penstockio/penstock/bench/process"
	"github.com/penstockio/penstock/internal/test/testenv"
)

// bareFigures are the speed and the CPU time of minio-go alone, with the broker's sizes of objects and ranges.
type bareFigures struct {
	readRate float64 // MB/s
	cpuPerGB float64 // seconds for uploading, and reading once
}

const (
	bareObjects     = 12
	bareObjectBytes = 32 << 20
	bareRangeBytes  = 4 << 20
	bareReaders     = 8
)

func measureBareClient(server *testenv.MinIO) (bareFigures, error) {
	client, err := minio.NewCore(strings.TrimPrefix(server.URL, "http://"), &minio.Options{
		Creds:  credentials.NewStaticV4(server.AccessKey, server.SecretKey, ""),
		Region: "us-east-1",
	})
	if err != nil {
		return bareFigures{}, err
	}

	content := randomBytes(bareObjectBytes)
	cpu := process.CPU(os.Getpid())
	for i := range bareObjects {
		options := minio.PutObjectOptions{DisableContentSha256: true}
		_, err := client.PutObject(context.Background(), tierBucket, fmt.Sprint("bare/", i),
			bytes.NewReader(content), bareObjectBytes, "", "", options)
		if err != nil {
			return bareFigures{}, err
		}
	}

	began := time.Now()
	errs := make([]error, bareReaders)
	var readers sync.WaitGroup
	for i := range errs {
		readers.Go(func() { errs[i] = readRanges(client, i) })
	}
	readers.Wait()

	const totalMB = bareObjects * bareObjectBytes >> 20
	return bareFigures{
		readRate: totalMB / time.Since(began).Seconds(),
		cpuPerGB: (process.CPU(os.Getpid()) - cpu).Seconds() * 1024 / totalMB,
	}, errors.Join(errs...)
}

// readRanges reads the ranges that belong to one of the readers.
func readRanges(client *minio.Core, reader int) error {
	buffer := make([]byte, bareRangeBytes)
	for at := int64(reader) * bareRangeBytes; at < bareObjects*bareObjectBytes; at += bareReaders * bareRangeBytes {
		var options minio.GetObjectOptions
		if err := options.SetRange(at%bareObjectBytes, at%bareObjectBytes+bareRangeBytes-1); err != nil {
			return err
		}
		body, _, _, err := client.GetObject(context.Background(), tierBucket, fmt.Sprint("bare/", at/bareObjectBytes), options)
		if err != nil {
			return err
		}
		_, err = io.ReadFull(body, buffer)
		if err := errors.Join(err, body.Close()); err != nil {
			return err
		}
	}
	return nil
}

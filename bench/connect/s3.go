package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/minio/minio-go/v7/pkg/signer"

	"barnabas/bench/proc"
	"barnabas/bench/table"
	"barnabas/test/kit"
)

// objectsPerPartition makes objects of about 16 MB at the full size.
const objectsPerPartition = 15

// store sends plain requests to one bucket. It computes no digest.
type store struct{ url string }

func (s store) do(method, key string, body []byte) (content []byte, found bool, err error) {
	request, err := http.NewRequest(method, s.url+"/"+key, bytes.NewReader(body))
	if err != nil {
		return nil, false, err
	}
	request.Header.Set("X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD")
	response, err := http.DefaultClient.Do(signer.SignV4(*request, kit.MinIOAccessKey, kit.MinIOSecretKey, "", kit.MinIORegion))
	if err != nil {
		return nil, false, err
	}
	content, err = io.ReadAll(response.Body)
	if found = response.StatusCode == http.StatusOK; !found && (method != http.MethodHead || response.StatusCode != http.StatusNotFound) {
		err = fmt.Errorf("%s %s: %s: %s", method, key, response.Status, content)
	}
	return content, found, errors.Join(err, response.Body.Close())
}

func objectKey(partition, offset int) string {
	return fmt.Sprintf("topics/%[1]s/partition%%3D%[2]d/%[1]s%%2B%[2]d%%2B%010[3]d.json", inputTopic, partition, offset)
}

func (t *trial) s3() error {
	if !listed(*sideNames, "go") {
		return nil
	}
	minio, err := kit.StartMinIO(t, t.dir, bucket)
	if err != nil {
		return err
	}
	perObject := t.records / inputPartitions / objectsPerPartition
	want, err1 := t.broker.writeInput(perObject * objectsPerPartition * inputPartitions)
	w, err2 := t.newWorker(t.sides[0], "go", nil)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	s := store{minio.URL + "/" + bucket}
	var uploaded [inputPartitions]int
	r, err := t.measure(w, job{name: "go", records: want.records,
		delivered: func() (n int, err error) {
			for p := range uploaded {
				for found := true; found && err == nil; {
					if _, found, err = s.do(http.MethodHead, objectKey(p, uploaded[p]), nil); found {
						uploaded[p] += perObject
					}
				}
				n += uploaded[p]
			}
			return n, err
		}, pause: 50 * time.Millisecond,
		config: map[string]string{"connector.class": "io.confluent.connect.s3.S3SinkConnector", "topics": inputTopic,
			"value.converter": "org.apache.kafka.connect.json.JsonConverter", "value.converter.schemas.enable": "false",
			"format.class": "io.confluent.connect.s3.format.json.JsonFormat", "flush.size": strconv.Itoa(perObject),
			"store.url": minio.URL, "s3.bucket.name": bucket, "s3.region": kit.MinIORegion,
			"aws.access.key.id": kit.MinIOAccessKey, "aws.secret.access.key": kit.MinIOSecretKey}})
	if err != nil {
		return err
	}
	objects, size, err := s.download(perObject, want)
	if err != nil {
		return err
	}
	bare, err := s.upload(objects)
	if err != nil {
		return err
	}
	megabytes := float64(size) / 1e6
	t.bare.Add(table.Row{Workload: t.name, What: "rate", Unit: "MB/s", Goal: table.Goal{RatioAtLeast: 0.5}},
		megabytes/bare.Wall.Seconds(), megabytes/r.end.Wall.Seconds(), false)
	t.bare.Add(table.Row{Workload: t.name, What: "CPU of the uploader", Unit: "s"}, bare.Client.Seconds(), r.end.Server.Seconds(), false)
	return nil
}

// download returns the sink's objects by partition, and checks their lines.
func (s store) download(perObject int, want checksum) (objects [inputPartitions][][]byte, size int, err error) {
	var got checksum
	for p := range objects {
		for i := range objectsPerPartition {
			object, _, err := s.do(http.MethodGet, objectKey(p, i*perObject), nil)
			if err != nil {
				return objects, 0, err
			}
			for line := range bytes.Lines(object) {
				got.add(line[:len(line)-1])
			}
			objects[p], size = append(objects[p], object), size+len(object)
		}
	}
	return objects, size, got.compare(want)
}

// upload sends objects from memory, with one connection for each partition.
func (s store) upload(objects [inputPartitions][][]byte) (proc.Cost, error) {
	window, err := proc.Open()
	if err != nil {
		return proc.Cost{}, err
	}
	var errs [inputPartitions]error
	var uploads sync.WaitGroup
	for p := range objects {
		uploads.Go(func() {
			for i, object := range objects[p] {
				_, _, err := s.do(http.MethodPut, fmt.Sprintf("bare/%d/%d.json", p, i), object)
				errs[p] = errors.Join(errs[p], err)
			}
		})
	}
	uploads.Wait()
	cost, err := window.Close()
	return cost, errors.Join(err, errors.Join(errs[:]...))
}

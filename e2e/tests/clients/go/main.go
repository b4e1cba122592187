// Command clients drives franz-go, kafka-go and sarama. Its first argument is the client's name.
// ../driver.rs describes the other arguments and the output.
package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"hash/crc32"
	"io"
	"log"
	"os"
	"os/signal"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"time"
)

const (
	fetchMaxWait   = time.Second
	reportInterval = 250 * time.Millisecond
)

var printable = regexp.MustCompile(`^[!-~]{1,64}$`)

type client interface {
	// produce writes the records in order and waits for their acknowledgements.
	produce(broker, topic, codec string, records []keyValue)
	// consume prints count records as a group member, commits them and leaves.
	consume(broker, topic, group string, count int)
	// follow prints records in the background. It returns a function that counts fetch requests.
	follow(options followOptions) func() int64
	// search returns the first offset of partition 0 at or after a time.
	search(broker, topic string, at time.Time) int64
}

type keyValue struct{ key, value []byte }

type position struct {
	topic     string
	partition int32
	offset    int64
}

type followOptions struct {
	broker        string
	tls           *tls.Config // nil for plaintext
	readCommitted bool
	starts        []position
}

func main() {
	clients := map[string]client{"franz-go": franzGo{}, "kafka-go": kafkaGo{}, "sarama": saramaClient{}}
	client, command, broker, args := clients[os.Args[1]], os.Args[2], os.Args[3], os.Args[4:]
	switch command {
	case "produce":
		client.produce(broker, args[0], args[1], readRecords())
	case "consume":
		client.consume(broker, args[0], args[1], must(strconv.Atoi(args[2])))
	case "follow":
		follow(client, followOptions{
			broker:        broker,
			tls:           trust(args[0]),
			readCommitted: args[1] == "read_committed",
			starts:        parsePositions(args[2:]),
		})
	case "search":
		fmt.Println(client.search(broker, args[0], time.UnixMilli(must(strconv.ParseInt(args[1], 10, 64)))))
	default:
		log.Fatalf("unknown command %q", command)
	}
}

func follow(client client, options followOptions) {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	fetches := client.follow(options)
	for ctx.Err() == nil {
		fmt.Println("fetches", fetches())
		time.Sleep(reportInterval)
	}
}

func readRecords() (records []keyValue) {
	for line := range bytes.Lines(must(io.ReadAll(os.Stdin))) {
		key, value, _ := bytes.Cut(bytes.TrimSuffix(line, []byte("\n")), []byte("\t"))
		records = append(records, keyValue{key, value})
	}
	return records
}

func trust(caFile string) *tls.Config {
	if caFile == "" {
		return nil
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(must(os.ReadFile(caFile)))
	return &tls.Config{RootCAs: roots}
}

func parsePositions(args []string) (positions []position) {
	for _, arg := range args {
		parts := strings.Split(arg, ":")
		partition := int32(must(strconv.ParseInt(parts[1], 10, 32)))
		positions = append(positions, position{parts[0], partition, must(strconv.ParseInt(parts[2], 10, 64))})
	}
	return positions
}

func printKeyValue(key, value []byte) {
	fmt.Printf("%s\t%s\n", key, value)
}

func printRecord(at position, timestamp time.Time, record keyValue, headers []keyValue) {
	line := fmt.Sprintf("record %s-%d %d %d %s %s",
		at.topic, at.partition, at.offset, timestamp.UnixMilli(), show(record.key), show(record.value))
	for _, header := range headers {
		line += fmt.Sprintf(" %s=%s", header.key, show(header.value))
	}
	fmt.Println(line)
}

func show(data []byte) string {
	switch {
	case data == nil:
		return "null"
	case printable.Match(data):
		return string(data)
	default:
		return fmt.Sprintf("bytes:%d:%d", len(data), crc32.ChecksumIEEE(data))
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

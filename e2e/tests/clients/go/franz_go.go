package main

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const fetchAPIKey = 1

type franzGo struct{}

func (franzGo) produce(broker, topic, codec string, records []keyValue) {
	codecs := map[string]kgo.CompressionCodec{
		"none":   kgo.NoCompression(),
		"gzip":   kgo.GzipCompression(),
		"snappy": kgo.SnappyCompression(),
		"lz4":    kgo.Lz4Compression(),
		"zstd":   kgo.ZstdCompression(),
	}
	client := must(kgo.NewClient(kgo.SeedBrokers(broker), kgo.ProducerBatchCompression(codecs[codec])))
	defer client.Close()
	var batch []*kgo.Record
	for _, record := range records {
		batch = append(batch, &kgo.Record{Topic: topic, Key: record.key, Value: record.value})
	}
	check(client.ProduceSync(context.Background(), batch...).FirstErr())
}

func (franzGo) consume(broker, topic, group string, count int) {
	client := must(kgo.NewClient(
		kgo.SeedBrokers(broker), kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit()))
	defer client.Close()
	for count > 0 {
		fetches := client.PollRecords(context.Background(), count)
		check(fetches.Err())
		fetches.EachRecord(func(record *kgo.Record) { printKeyValue(record.Key, record.Value) })
		count -= fetches.NumRecords()
	}
	check(client.CommitUncommittedOffsets(context.Background()))
}

func (franzGo) follow(options followOptions) func() int64 {
	offsets := map[string]map[int32]kgo.Offset{}
	for _, start := range options.starts {
		if offsets[start.topic] == nil {
			offsets[start.topic] = map[int32]kgo.Offset{}
		}
		offsets[start.topic][start.partition] = kgo.NewOffset().At(start.offset)
	}
	isolation := kgo.ReadUncommitted()
	if options.readCommitted {
		isolation = kgo.ReadCommitted()
	}
	var counter fetchCounter
	client := must(kgo.NewClient(
		kgo.SeedBrokers(options.broker),
		kgo.DialTLSConfig(options.tls),
		kgo.ConsumePartitions(offsets),
		kgo.FetchIsolationLevel(isolation),
		kgo.FetchMaxWait(fetchMaxWait),
		kgo.WithHooks(&counter),
	))
	go func() {
		for {
			fetches := client.PollFetches(context.Background())
			check(fetches.Err())
			for _, record := range fetches.Records() {
				var headers []keyValue
				for _, header := range record.Headers {
					headers = append(headers, keyValue{[]byte(header.Key), header.Value})
				}
				at := position{record.Topic, record.Partition, record.Offset}
				printRecord(at, record.Timestamp, keyValue{record.Key, record.Value}, headers)
			}
		}
	}()
	return counter.Load
}

func (franzGo) search(broker, topic string, at time.Time) int64 {
	offsets := map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().AfterMilli(at.UnixMilli())}}
	client := must(kgo.NewClient(kgo.SeedBrokers(broker), kgo.ConsumePartitions(offsets)))
	defer client.Close()
	fetches := client.PollRecords(context.Background(), 1)
	check(fetches.Err())
	return fetches.Records()[0].Offset
}

type fetchCounter struct{ atomic.Int64 }

// OnBrokerWrite implements kgo.HookBrokerWrite.
func (counter *fetchCounter) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if key == fetchAPIKey {
		counter.Add(1)
	}
}

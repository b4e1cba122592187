package main

import (
	"context"
	"sync"
	"time"

	"github.com/IBM/sarama"
	"github.com/rcrowley/go-metrics"
)

type saramaClient struct{}

func (saramaClient) produce(broker, topic, codec string, records []keyValue) {
	config := sarama.NewConfig()
	config.Net.MaxOpenRequests = 1
	config.Producer.Idempotent = true
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Return.Successes = true
	check(config.Producer.Compression.UnmarshalText([]byte(codec)))
	producer := must(sarama.NewSyncProducer([]string{broker}, config))
	var messages []*sarama.ProducerMessage
	for _, record := range records {
		key, value := sarama.ByteEncoder(record.key), sarama.ByteEncoder(record.value)
		messages = append(messages, &sarama.ProducerMessage{Topic: topic, Key: key, Value: value})
	}
	check(producer.SendMessages(messages))
	check(producer.Close())
}

func (saramaClient) consume(broker, topic, group string, count int) {
	config := sarama.NewConfig()
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	consumer := must(sarama.NewConsumerGroup([]string{broker}, group, config))
	ctx, stop := context.WithCancel(context.Background())
	handler := groupHandler{remaining: count, stop: stop}
	// Consume returns at each rebalance, and commits the marked offsets.
	for ctx.Err() == nil {
		check(consumer.Consume(ctx, []string{topic}, &handler))
	}
	check(consumer.Close())
}

// groupHandler prints a number of records and then calls stop.
type groupHandler struct {
	mutex     sync.Mutex
	remaining int
	stop      context.CancelFunc
}

func (*groupHandler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (*groupHandler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (handler *groupHandler) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		handler.mutex.Lock()
		if handler.remaining > 0 {
			printKeyValue(message.Key, message.Value)
			session.MarkMessage(message, "")
			handler.remaining--
		}
		if handler.remaining == 0 {
			handler.stop()
		}
		handler.mutex.Unlock()
	}
	return nil
}

func (saramaClient) follow(options followOptions) func() int64 {
	config := sarama.NewConfig()
	config.Net.TLS.Enable = options.tls != nil
	config.Net.TLS.Config = options.tls
	config.Consumer.MaxWaitTime = fetchMaxWait
	config.Consumer.Return.Errors = true
	if options.readCommitted {
		config.Consumer.IsolationLevel = sarama.ReadCommitted
	}
	consumer := must(sarama.NewConsumer([]string{options.broker}, config))
	for _, start := range options.starts {
		partition := must(consumer.ConsumePartition(start.topic, start.partition, start.offset))
		go func() { check(<-partition.Errors()) }()
		go func() {
			for message := range partition.Messages() {
				var headers []keyValue
				for _, header := range message.Headers {
					headers = append(headers, keyValue{header.Key, header.Value})
				}
				at := position{message.Topic, message.Partition, message.Offset}
				printRecord(at, message.Timestamp, keyValue{message.Key, message.Value}, headers)
			}
		}()
	}
	return metrics.GetOrRegisterMeter("consumer-fetch-rate", config.MetricRegistry).Count
}

func (saramaClient) search(broker, topic string, at time.Time) int64 {
	client := must(sarama.NewClient([]string{broker}, sarama.NewConfig()))
	defer client.Close()
	return must(client.GetOffset(topic, 0, at.UnixMilli()))
}

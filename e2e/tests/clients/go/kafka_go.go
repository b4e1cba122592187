package main

import (
	"context"
	"time"

	"github.com/segmentio/kafka-go"
)

type kafkaGo struct{}

func (kafkaGo) produce(broker, topic, codec string, records []keyValue) {
	writer := kafka.Writer{
		Addr:         kafka.TCP(broker),
		Topic:        topic,
		Balancer:     kafka.Murmur2Balancer{},
		RequiredAcks: kafka.RequireAll,
		BatchTimeout: 5 * time.Millisecond,
	}
	check(writer.Compression.UnmarshalText([]byte(codec)))
	var messages []kafka.Message
	for _, record := range records {
		messages = append(messages, kafka.Message{Key: record.key, Value: record.value})
	}
	check(writer.WriteMessages(context.Background(), messages...))
	check(writer.Close())
}

func (kafkaGo) consume(broker, topic, group string, count int) {
	reader := kafka.NewReader(kafka.ReaderConfig{
		Brokers: []string{broker},
		Topic:   topic,
		GroupID: group,
		MaxWait: fetchMaxWait,
	})
	var messages []kafka.Message
	for range count {
		message := must(reader.FetchMessage(context.Background()))
		printKeyValue(message.Key, message.Value)
		messages = append(messages, message)
	}
	check(reader.CommitMessages(context.Background(), messages...))
	check(reader.Close())
}

func (kafkaGo) follow(options followOptions) func() int64 {
	isolation := kafka.ReadUncommitted
	if options.readCommitted {
		isolation = kafka.ReadCommitted
	}
	var readers []*kafka.Reader
	for _, start := range options.starts {
		reader := kafka.NewReader(kafka.ReaderConfig{
			Brokers:        []string{options.broker},
			Dialer:         &kafka.Dialer{TLS: options.tls},
			Topic:          start.topic,
			Partition:      int(start.partition),
			IsolationLevel: isolation,
			MaxWait:        fetchMaxWait,
		})
		check(reader.SetOffset(start.offset))
		readers = append(readers, reader)
		go func() {
			for {
				message := must(reader.FetchMessage(context.Background()))
				var headers []keyValue
				for _, header := range message.Headers {
					headers = append(headers, keyValue{[]byte(header.Key), header.Value})
				}
				at := position{message.Topic, int32(message.Partition), message.Offset}
				printRecord(at, message.Time, keyValue{message.Key, message.Value}, headers)
			}
		}()
	}
	var fetches int64
	return func() int64 {
		for _, reader := range readers {
			// Stats resets the counters.
			fetches += reader.Stats().Fetches
		}
		return fetches
	}
}

func (kafkaGo) search(broker, topic string, at time.Time) int64 {
	connection := must(kafka.DialLeader(context.Background(), "tcp", broker, topic, 0))
	defer connection.Close()
	return must(connection.ReadOffset(at))
}

// Copies orders to shipments exactly once.
package main

import (
	"context"
	"log"

	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	session, err := kgo.NewGroupTransactSession(
		kgo.SeedBrokers("localhost:9092"),
		kgo.ConsumerGroup("shipping-go"),
		kgo.ConsumeTopics("orders"),
		kgo.TransactionalID("shipping-go"),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
	)
	if err != nil {
		log.Fatal(err)
	}
	for err == nil {
		err = shipBatch(context.Background(), session)
	}
	session.Close()
	log.Fatal(err)
}

func shipBatch(ctx context.Context, session *kgo.GroupTransactSession) error {
	fetches := session.PollFetches(ctx)
	if err := fetches.Err(); err != nil {
		return err
	}
	var shipments []*kgo.Record
	for order := range fetches.RecordsAll() {
		shipments = append(shipments, &kgo.Record{Topic: "shipments", Key: order.Key, Value: order.Value})
	}
	if err := session.Begin(); err != nil {
		return err
	}
	if err := session.ProduceSync(ctx, shipments...).FirstErr(); err != nil {
		return err
	}
	// After a rebalance, End aborts instead and rewinds to the committed offsets.
	_, err := session.End(ctx, kgo.TryCommit)
	return err
}

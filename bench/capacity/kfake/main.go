// Runs franz-go's in-memory Kafka broker on a free loopback port, prints the port, and serves until killed.
package main

import (
	"fmt"
	"log"
	"net"

	"github.com/twmb/franz-go/pkg/kfake"
)

func main() {
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1))
	if err != nil {
		log.Fatal(err)
	}
	_, port, err := net.SplitHostPort(cluster.ListenAddrs()[0])
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(port)
	select {}
}

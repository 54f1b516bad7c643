// Command gozero is a service that uses the discovery of go-zero, for the tests of compat/states.
//
// It registers itself, and subscribes to its own service. For each line of its input, it deploys
// a second instance and removes it again. The line is the time that this may take. The response is
// a line with "ok", or with what has failed.
package main

import (
	"bufio"
	"flag"
	"fmt"
	"log"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/zeromicro/go-zero/core/discov"
	"github.com/zeromicro/go-zero/core/logx"
)

const (
	lasting  = "lasting.example:8080"
	pollTime = 10 * time.Millisecond
)

type service struct {
	endpoints  []string
	name       string
	publishing []discov.PubOption
	subscriber *discov.Subscriber
	deployed   int
}

func main() {
	endpoints := flag.String("endpoints", "", "addresses, separated by commas")
	name := flag.String("service", "", "name of the service")
	password := flag.String("password", "", "password of root; it also turns TLS on")
	cert := flag.String("cert", "", "file of a certificate; its key has the ending .key")
	ca := flag.String("ca", "", "file of the CA")
	flag.Parse()
	logx.SetWriter(logx.NewWriter(os.Stderr))

	s := &service{endpoints: strings.Split(*endpoints, ","), name: *name}
	var subscribing []discov.SubOption
	if *password != "" {
		s.publishing = append(s.publishing, discov.WithPubEtcdAccount("root", *password),
			discov.WithPubEtcdTLS(*cert, *cert+".key", *ca, false))
		subscribing = append(subscribing, discov.WithSubEtcdAccount("root", *password),
			discov.WithSubEtcdTLS(*cert, *cert+".key", *ca, false))
	}
	err := discov.NewPublisher(s.endpoints, s.name, lasting, s.publishing...).KeepAlive()
	if err != nil {
		log.Fatal(err)
	}
	s.subscriber, err = discov.NewSubscriber(s.endpoints, s.name, subscribing...)
	if err != nil {
		log.Fatal(err)
	}

	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		limit, err := time.ParseDuration(lines.Text())
		if err == nil {
			err = s.deploy(time.After(limit))
		}
		if err != nil {
			fmt.Printf("%q\n", err)
			continue
		}
		fmt.Println("ok")
	}
}

// deploy registers an instance, waits until the subscriber has it, and removes it.
func (s *service) deploy(timeout <-chan time.Time) error {
	s.deployed++
	address := fmt.Sprintf("n%d.example:8080", s.deployed)
	instance := discov.NewPublisher(s.endpoints, s.name, address, s.publishing...)
	defer instance.Stop()
	registered := make(chan error, 1)
	go func() { registered <- instance.KeepAlive() }() // go-zero gives it no deadline

	for {
		select {
		case err := <-registered:
			if err != nil {
				return err
			}
		case <-timeout:
			return fmt.Errorf("%s is missing in %q", address, s.subscriber.Values())
		case <-time.After(pollTime):
		}

		instances := s.subscriber.Values()
		if !slices.Contains(instances, lasting) {
			return fmt.Errorf("the running instance is missing in %q", instances)
		}
		if slices.Contains(instances, address) {
			return nil
		}
	}
}

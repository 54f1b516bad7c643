package main

import (
	"fmt"
	"io"

	"github.com/cairn-kv/cairn/internal/cli/app"
)

// overviewText is the answer to --help. It fits a screen of 24 lines and 80 columns.
const overviewText = `cairn is a distributed key-value store with the APIs of etcd.

` + app.Overview + `
For a cluster
  cairn           start a server: 'cairn start --help' lists the flags
  cairn dev       start a cluster of three members on this machine
  cairn doctor    find problems, and what to do about them
  cairn undo      take back a change of keys, after a preview

'cairn help' lists all commands, and 'cairn help COMMAND' explains one.
`

// helpText is the answer to the command help.
const helpText = `cairn is a distributed key-value store. It serves etcd's v3 and v2 APIs.

Run an application. The small program cairn-client has these commands, too
  cairn run              start a program with keys as its variables, or as a service
  cairn apply            bring a file or a folder into a prefix, in one revision, after a preview
  cairn render           write keys into files, also through the templates of confd; --watch keeps them current
  cairn lock NAME        hold a lock; with --once-per 1h, run a job on one machine in each hour
  cairn queue            add tasks to a queue, and run a command for each
  cairn services         list services and their instances
  cairn locks            list locks and elections, with their holders and waiters, and the last runs of jobs

Read and write
  cairn put KEY VALUE    write a key; with --ttl 30s, one that expires
  cairn get KEY          read a key; with --prefix, all keys that begin with KEY
  cairn ls PREFIX        list one level of keys
  cairn del KEY          delete a key
  cairn watch KEY        show each change
  cairn browse           look at keys, values and their history on the whole terminal
  cairn ctl              all commands for keys, leases, locks, members and users. The same as etcdctl
  cairn ctl2             the same for the v2 API

Start a server
  cairn                  the only one, or a member of a cluster: 'cairn start --help' lists the flags
  cairn dev              a cluster of three members on this machine, for development
  cairn cluster new DIR  write all files of a cluster with TLS and users; 'cairn cluster' has more

Undo and copy
  cairn history KEY      list the changes of a key; with --prefix, of all keys that begin with KEY
  cairn undo PREFIX      take back the last change, after a preview. It also reads a snapshot, and works with etcd
  cairn kube             get, history and undo for objects of Kubernetes, with the names of kubectl
  cairn dump PREFIX      write keys to standard output
  cairn load FILE        write the keys of such a file into the cluster

Look after a cluster
  cairn status           one line for each member
  cairn member           list, add, replace and remove members
  cairn upgrade finish   end a rolling upgrade, when you need no rollback any more
  cairn top              show which prefixes are large, grow, or are used most
  cairn limit            set rate limits and quotas for users and prefixes
  cairn doctor           find problems, and what to do about them
  cairn recover          after the loss of a quorum, continue with the data of one member
  cairn backup DIR       save a snapshot in a directory, and delete the oldest ones there
  cairn restore FILE     make the data directory of a new member from a snapshot, or from any second of an archive
  cairn archive          key, status, verify and promote for the archive

Move from etcd
  cairn migrate cluster  lead a running etcd cluster to cairn, step by step
  cairn migrate-v2       copy the keys of the v2 API to v3
  cairn export           write the data of a stopped member for a rollback to etcd

Between programs and members
  cairn gateway start    forward TCP connections
  cairn grpc-proxy start forward the v3 API, with shared watches

Files
  cairn config check     check a configuration file
  cairn secret new       create the secret that all members share
  cairn verify           check the data directory of a stopped member
  cairn inspect          print the log, the database or a snapshot of a stopped member
  cairn utl              all work on files of members. The same as etcdutl

Each member serves a web console, such as http://localhost:2379/ui/
'cairn help COMMAND' explains a command. 'cairn version' prints the version, and
'cairn completion bash' a script that completes commands. 'cairn man DIR' writes the man pages.
`

func printHelp(out io.Writer) { fmt.Fprint(out, helpText) }

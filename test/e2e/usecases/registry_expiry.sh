#!/bin/bash
# Services register, are found, and expire. The consumer uses the v2 proxy.
. "$(dirname "$0")/../../process/cluster.sh"
members 3
proxy

step "two services register through two members"
K=$K1 put /services/web/1 value=one ttl=600
want 201 .action set .node.ttl 600
K=$K2 put /services/web/2 value=two ttl=600
want 201

step "the consumer lists and watches through the proxy"
K=$KP
get "/services/web?recursive=true&sorted=true&quorum=true"
want 200 '[.node.nodes[].value] | join(" ")' "one two"
follow consumer "/services/web?recursive=true" $((index + 1))
watching 1

step "a third registers, and a heartbeat tells nobody"
put /services/web/1 refresh=true ttl=600 prevExist=true
want 200 .action update .node.value one
K=$K3 put /services/web/3 value=three ttl=600
told consumer 1

step "the second expires, and the third signs off"
put /services/web/2 refresh=true ttl=1 prevExist=true
told consumer 2
put /services/web/2 refresh=true ttl=1 prevExist=true
want 404 .errorCode 100
del /services/web/3
told consumer 3
same "$(events consumer | tr '\n' ' ')" "set /services/web/3 three expire /services/web/2 - delete /services/web/3 - "

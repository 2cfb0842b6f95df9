#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# An order service in bash and curl. See README.md in this directory.
#
# It keeps its own data in the current directory: orders.txt has an order on each line, and shipped/ a file for each order shipped.
set -euo pipefail

topic=${KEPTLOG_CLIENT_URL:-http://127.0.0.1:3000}/streams/shop/topics/orders
user=${KEPTLOG_ROOT_USERNAME-}:${KEPTLOG_ROOT_PASSWORD-}
reply=$(mktemp -d)
trap 'rm -r "$reply"' EXIT

# Repeats a request until the server has answered it, for up to a minute. Prints an error and fails unless $status is a success.
call() {
    local deadline=$((SECONDS + 60))
    while true; do
        : > "$reply/body"
        status=$(curl -s -m 10 -u "$user" -D "$reply/headers" -o "$reply/body" -w '%{http_code}' "$@") || status=none
        case $status in
            2??) return ;;
            409) # The order was stored so long ago that the server can no longer compare it with this retry.
                grep -q sequence_not_compared "$reply/body" || break
                status=200
                return ;;
            none | 429 | 5??) [ $SECONDS -lt $deadline ] || break ;;
            *) break ;;
        esac
        sleep 1
    done
    echo "Status $status: $(cat "$reply/body")" >&2
    return 1
}

# Writes the order down, then sends every line that has no answer yet. The number of a line is its sequence: the server recognises what it has.
order() {
    [ -s producer-id ] || echo "$((RANDOM + 1))$RANDOM$RANDOM" > producer-id
    printf '%s\n' "$1" >> orders.txt
    sync producer-id orders.txt # If a power failure took the line, the next order would get its number.
    local sent=0 epoch=0 text
    [ ! -e sent ] || read -r sent epoch < sent
    while IFS= read -r text; do
        printf %s "$text" > "$reply/order"
        if ! call "$topic/messages" -H 'Content-Type: application/octet-stream' -H 'Keptlog-Partition: 0' --data-binary "@$reply/order" \
            -H "Keptlog-Producer-Id: $(cat producer-id)" -H "Keptlog-Producer-Epoch: $((epoch))" -H "Keptlog-Producer-Sequence: $sent"; then
            [[ $status = 400 || $status = 413 ]] || exit 1
            echo "refused: $text" >&2
            epoch=$((epoch + 1)) # The sequence now has a gap, which the server only allows in a new epoch.
        fi
        sent=$((sent + 1))
        echo "$sent $epoch" > sent.new
        mv sent.new sent
    done < <(tail -n "+$((sent + 1))" orders.txt)
    [[ $status = 2?? ]] || exit 1
    echo "accepted: $1"
}

# Takes one order at a time, and stores its offset after the work. After a crash in between, the order comes again: its file is already there.
ship() {
    mkdir -p shipped
    while true; do
        call -H 'Accept: application/octet-stream' "$topic/messages?consumer_id=shipping-sh&partition_id=0&kind=next&count=1"
        [ -s "$reply/body" ] || break
        offset=$(tr -d '\r' < "$reply/headers" | awk 'tolower($1) == "keptlog-first-offset:" {print $2}')
        if [ ! -e "shipped/$offset" ]; then
            cp "$reply/body" shipped/new
            mv shipped/new "shipped/$offset"
            echo "shipped: $(cat "shipped/$offset")"
        fi
        call -X PUT "$topic/consumer-offsets" -H 'Content-Type: application/json' \
            -d "{\"consumer_id\": \"shipping-sh\", \"partition_id\": 0, \"offset\": $offset}"
    done
}

case $#:${1-} in
    2:order) order "$2" ;;
    1:ship) ship ;;
    *) echo "Usage: $0 order TEXT | ship" >&2; exit 2 ;;
esac

#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Unpacks Symfony Messenger of Debian 13 into the given directory, from this machine's Debian mirror. That of Debian 12 lacks the JSON protocol.
set -euo pipefail
mkdir -p "$1/lists/partial"
cd "$1"
mirror=$(apt-get indextargets 'Label: Debian' | sed -n 's/^Repo-URI: //p' | sed -n 1p)
echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg target=Packages] ${mirror:?run apt-get update first} trixie main" > sources.list
apt=(apt-get -qq -o "Dir::Etc::SourceList=$PWD/sources.list" -o Dir::Etc::SourceParts=- -o "Dir::State::Lists=$PWD/lists" -o "Dir::Cache=$PWD"
    -o Dir::State::status=/dev/null -o APT::Sandbox::User=root)
"${apt[@]}" update
"${apt[@]}" --simulate --no-install-recommends install php-symfony-{amazon-sqs-messenger,serializer,property-access,event-dispatcher,error-handler} |
    awk '/^Inst php-(symfony|psr|async)/ { print $2 }' | xargs "${apt[@]}" download
for package in *.deb; do dpkg-deb --extract "$package" .; done
# Some packages name their dependencies by the path at which they would be installed. Let PHP look in its include path instead.
find usr -type f -name autoload.php -exec sed -i "s|'/usr/share/php/|'|" {} +

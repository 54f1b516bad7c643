#!/bin/sh
exec wget -q -O - http://127.0.0.1:2379/health

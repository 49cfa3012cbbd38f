Version: "1"
store: sqlite:x.db
defaults: {ttl: 5 min, retry: {jitter: 5%}, stop: sigint}
pools:
  - name: p
    work: eu, us
    run: /bin/echo {work}
  - name: q
    work: shard-{0..3}
    run: {command: [/bin/echo, {work}], environment: [A=b, {name: C, value: d}], exit_codes: {retired: 10}}
http: localhost:9470

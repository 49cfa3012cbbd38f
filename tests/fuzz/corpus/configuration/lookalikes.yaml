version: 1
store: “sqlite:x.db”
 table: t
pools: [{name: p, work: [‘eu’, 'a, “b”, c']}]

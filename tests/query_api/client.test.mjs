// Tests the Query API with a client that was written for Neo4j. test_client.py starts the server, and sets
// QUERY_API_URL, QUERY_API_CREDENTIALS (user:password) and GRAPH.

import assert from 'node:assert/strict'
import test from 'node:test'
import neo4j from '@neo4j-labs/experimental-query-api-wrapper'

const { QUERY_API_URL: url, QUERY_API_CREDENTIALS: credentials, GRAPH: database } = process.env
const { types } = neo4j

function connect (t, auth = neo4j.auth.basic(...credentials.split(':'))) {
  const client = neo4j.wrapper(url, auth, { useBigInt: true })
  t.after(() => client.close())
  return client
}

function open (t, config = {}) {
  const session = connect(t).session({ database, ...config })
  t.after(() => session.close())
  return session
}

async function single (runner, statement, parameters) {
  const { records } = await runner.run(statement, parameters)
  assert.equal(records.length, 1)
  return records[0].get(0)
}

const count = (runner, label) => single(runner, `MATCH (n:${label}) RETURN count(n)`)

test('discovery leads the client to the API', async t => {
  const info = await connect(t).verifyConnectivity({ database })
  assert.equal(info.address, new URL(url).host)
})

// The client cannot read a local time without a fraction, or a duration with years or a sign, from Neo4j either.
// compare.py covers those values.
const VALUES = [
  ['null', null],
  ['true', true],
  ['-9223372036854775808', -(2n ** 63n)],
  ['9223372036854775807', 2n ** 63n - 1n],
  ['1.0', 1],
  ['1e21', 1e21],
  ['-1.5e-7', -1.5e-7],
  ['0.0 / 0.0', NaN],
  ['-1.0 / 0.0', -Infinity],
  ["'ä\\n\"😀'", 'ä\n"😀'],
  ["[1, [2.5, null], 'a']", [1n, [2.5, null], 'a']],
  ['{a: 1, `b c`: {d: []}}', { a: 1n, 'b c': { d: [] } }],
  ["date('2024-02-29')", new types.Date(2024n, 2n, 29n)],
  ["localtime('23:59:59.999999999')", new types.LocalTime(23n, 59n, 59n, 999999999n)],
  ["time('12:00-03:30')", new types.Time(12n, 0n, 0n, 0n, -12600n)],
  ["localdatetime('1969-12-31T23:59:59.5')", new types.LocalDateTime(1969n, 12n, 31n, 23n, 59n, 59n, 500000000n)],
  ["datetime('2024-01-05T12:00+01:00')", new types.DateTime(2024n, 1n, 5n, 12n, 0n, 0n, 0n, 3600n)],
  ["datetime('2024-01-05T12:00[Europe/Berlin]')", new types.DateTime(2024n, 1n, 5n, 12n, 0n, 0n, 0n, 3600n, 'Europe/Berlin')],
  ["duration('P2M3DT4H5M6.789S')", new types.Duration(2n, 3n, 14706n, 789000000n)],
  ['point({x: 1.5, y: -2})', new types.Point(7203n, 1.5, -2)],
  ['point({longitude: 12.25, latitude: 55.5, height: 3})', new types.Point(4979n, 12.25, 55.5, 3)]
]

for (const [expression, value] of VALUES) {
  test(`${expression} is the same as a result and as a parameter`, async t => {
    const { records } = await open(t).run(`RETURN ${expression} AS literal, $value AS parameter`, { value })
    assert.deepEqual(records[0].toObject(), { literal: value, parameter: value })
  })
}

test('bytes are stored and read back', async t => {
  const bytes = Uint8Array.of(0, 127, 255)
  assert.deepEqual(await single(open(t), 'CREATE (n:File {bytes: $bytes}) RETURN n.bytes', { bytes }), bytes)
})

test('nodes, relationships and paths arrive with the counters', async t => {
  const { records, summary } = await open(t).run('CREATE p = (a:Port {berths: 4})<-[r:SAILS {hours: 1.5}]-(b) RETURN a, r, b, p')
  const { a, r, b, p } = records[0].toObject()
  assert.deepEqual([a.labels, a.properties], [['Port'], { berths: 4n }])
  assert.deepEqual([r.type, r.properties], ['SAILS', { hours: 1.5 }])
  assert.deepEqual([r.startNodeElementId, r.endNodeElementId], [b.elementId, a.elementId])
  assert.deepEqual(p.segments.map(({ start, relationship, end }) => [start, relationship, end]), [[a, r, b]])
  const { nodesCreated, relationshipsCreated, propertiesSet, labelsAdded } = summary.counters.updates()
  assert.deepEqual([nodesCreated, relationshipsCreated, propertiesSet, labelsAdded], [2, 1, 2, 1])
})

test('plans and notifications are understood', async t => {
  const session = open(t)
  const explained = await session.run('EXPLAIN MATCH (n:Missing) RETURN n')
  assert.equal(typeof explained.summary.plan.arguments['string-representation'], 'string')
  assert.equal(explained.summary.notifications[0].code, 'Neo.ClientNotification.Statement.UnknownLabelWarning')
  const profiled = await session.run('PROFILE UNWIND [1, 2, 3] AS x RETURN x')
  assert.equal(profiled.summary.profile.rows, 3)
})

test("errors have Neo4j's codes", async t => {
  const session = open(t)
  await session.run('CREATE CONSTRAINT FOR (n:Ship) REQUIRE n.name IS UNIQUE')
  const failures = [
    [session, 'RETUR 1', 'Statement.SyntaxError'],
    [session, 'RETURN $missing', 'Statement.ParameterMissing'],
    [session, 'UNWIND range(20000, 0, -1) AS x RETURN 1 / x', 'Statement.ArithmeticError'],
    [session, "CREATE (:Ship {name: 'Ada'}), (:Ship {name: 'Ada'})", 'Schema.ConstraintValidationFailed'],
    [open(t, { defaultAccessMode: 'READ' }), 'CREATE (:Ship)', 'Statement.AccessMode'],
    [open(t, { database: 'missing' }), 'RETURN 1', 'Database.DatabaseNotFound']
  ]
  for (const [runner, statement, code] of failures) {
    await assert.rejects(runner.run(statement), { code: `Neo.ClientError.${code}` })
  }
  assert.equal(await count(session, 'Ship'), 0n)
})

test('a wrong password is refused', async t => {
  assert.equal(await connect(t).verifyAuthentication({ database }), true)
  assert.equal(await connect(t, neo4j.auth.basic('nobody', 'wrong')).verifyAuthentication({ database }), false)
})

test('an explicit transaction is invisible until it commits', async t => {
  const transaction = await open(t).beginTransaction()
  await transaction.run('CREATE (:Committed)')
  assert.equal(await count(transaction, 'Committed'), 1n)
  assert.equal(await count(open(t), 'Committed'), 0n)
  await transaction.commit()
  assert.equal(await count(open(t), 'Committed'), 1n)
})

test('a rollback and an error both discard the writes', async t => {
  const session = open(t)
  const abandoned = await session.beginTransaction()
  await abandoned.run('CREATE (:Discarded)')
  await abandoned.rollback()
  const failing = session.executeWrite(async transaction => {
    await transaction.run('CREATE (:Discarded)')
    await transaction.run('RETUR 1')
  })
  await assert.rejects(failing, { code: 'Neo.ClientError.Statement.SyntaxError' })
  assert.equal(await count(session, 'Discarded'), 0n)
})

test('a managed transaction is repeated after a conflict', async t => {
  const other = open(t)
  await other.run('CREATE (:Counter {value: 0})')
  let attempts = 0
  await open(t).executeWrite(async transaction => {
    const value = await single(transaction, 'MATCH (n:Counter) RETURN n.value')
    if (++attempts === 1) await other.run('MATCH (n:Counter) SET n.value = 10')
    await transaction.run('MATCH (n:Counter) SET n.value = $value + 1', { value })
  })
  assert.equal(attempts, 2)
  const { records } = await connect(t).executeQuery('MATCH (n:Counter) RETURN n.value', {}, { database, routing: 'READ' })
  assert.equal(records[0].get(0), 11n)
})

test('bookmarks pass from one session to another', async t => {
  const writer = open(t)
  await writer.run('CREATE (:Marked)')
  const first = writer.lastBookmarks()
  await writer.executeWrite(transaction => transaction.run('CREATE (:Marked)'))
  const bookmarks = writer.lastBookmarks()
  assert.equal(bookmarks.length, 1)
  assert.notDeepEqual(bookmarks, first)
  assert.equal(await open(t, { bookmarks }).executeRead(transaction => count(transaction, 'Marked')), 2n)
  await assert.rejects(open(t, { bookmarks: ['x'] }).run('RETURN 1'), { code: 'Neo.ClientError.Transaction.InvalidBookmark' })
})

// The client does not send transaction metadata, so the database name is its way to choose an instant.
test('the database name selects the past', async t => {
  const session = open(t)
  await session.run("CREATE (:Account {status: 'open'})")
  const then = await single(session, 'MATCH (n:Account) RETURN toString(system_from(n))')
  await session.run("MATCH (n:Account) SET n.status = 'frozen'")
  const status = 'MATCH (n:Account) RETURN n.status'
  const past = open(t, { database: `${database}@${then}` })
  assert.equal(await single(past, status), 'open')
  assert.equal(await past.executeRead(transaction => single(transaction, status)), 'open')
  assert.equal(await single(session, status), 'frozen')
})

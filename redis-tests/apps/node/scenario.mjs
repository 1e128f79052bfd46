// What every scenario in this folder shares. Run one with: node NAME.mjs HOST PORT DATABASE
import assert from 'node:assert/strict'
import { basename } from 'node:path'

export { assert }
export const host = process.argv[2] ?? '127.0.0.1'
export const port = Number(process.argv[3] ?? 6379)
export const db = Number(process.argv[4] ?? 0)
export const url = `redis://${host}:${port}/${db}`
// Of the scenarios named backlog-*: so many jobs or entries, and their time limit.
export const backlog = Number(process.argv[5] ?? 100_000)
export const BACKLOG_SECONDS = 900
const name = basename(process.argv[1], '.mjs')
// The names of all keys begin with it, where the package allows that. It has no hash tag.
export const unique = `${name}-${process.pid}-${Date.now().toString(36)}`

const errors = [] // what a client library complained about: the best reason for a scenario that hangs
export const note = (error) => errors.push(String(error?.message || error))
console.error = console.warn = (...words) => note(words.map((w) => w?.message ?? w).join(' '))

const end = (line, status) => {
  process.stdout.write(`${line.replace(/\s+/g, ' ').slice(0, 300)}\n`, () => process.exit(status))
}
const fail = (error) => {
  const said = errors.find((e) => /unknown command|ERR |NOSCRIPT|CROSSSLOT/.test(e)) ?? errors[0]
  const text = String(error?.message || error)
  end(`FAIL ${name}: ${text}${said && !text.includes(said) ? ` (the client said: ${said})` : ''}`, 1)
}

/** Runs a scenario, prints "ok NAME" or "FAIL NAME: reason", and ends the process. */
export function scenario(body, seconds = 30) {
  process.on('unhandledRejection', fail)
  process.on('uncaughtException', fail)
  setTimeout(() => fail(`not done within ${seconds} s`), seconds * 1000)
  body().then((remark) => end(`ok ${name}${remark ? `: ${remark}` : ''}`, 0), fail)
}

export const sleep = (ms) => new Promise((done) => setTimeout(done, ms))

/** Runs a step, and says how long it took. */
export async function timed(what, step) {
  const began = performance.now()
  await step()
  return `${what} took ${((performance.now() - began) / 1000).toFixed(1)} s`
}

/** Waits until check() is true; fails after some seconds. */
export async function until(what, check, ms = 20000) {
  for (const stop = Date.now() + ms; Date.now() < stop; await sleep(20)) if (await check()) return
  throw new Error(`timed out waiting until ${what}`)
}

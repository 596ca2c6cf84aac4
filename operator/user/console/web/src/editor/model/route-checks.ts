// The checks of an HTTPRoute and of the policy fields that the form has.

import { Checker, type Finding, is, milliseconds } from './checks';
import { keysAt, listAt, type Path, textAt, type Value } from './value';

export function checkRoute(root: Value | undefined): Finding[] {
  const check = new Checker(root);
  check.required(['metadata', 'name'], is.name);
  for (const rule of check.items(['spec', 'rules'])) checkRule(check, rule);
  for (const parent of check.items(['spec', 'parentRefs'])) check.required([...parent, 'name']);
  check.distinct(check.items(['spec', 'hostnames']), is.hostname);
  return check.findings;
}

export function checkPolicy(root: Value | undefined): Finding[] {
  const check = new Checker(root);
  for (const list of ['allow', 'deny']) {
    for (const item of check.items(['spec', 'clientIPs', list])) check.required(item, is.address);
  }
  const addresses = ['spec', 'clientIPs'];
  if (check.has(addresses) && keysAt(root, addresses).length === 0) check.required([...addresses, 'allow', 0]);
  for (const login of ['basicAuth', 'oidc']) {
    if (check.has(['spec', login])) check.required(['spec', login, 'secretRef', 'name'], is.name);
  }
  if (check.has(['spec', 'oidc'])) check.required(['spec', 'oidc', 'issuer'], is.url);
  for (const limit of check.items(['spec', 'rateLimits'])) {
    check.required([...limit, 'rate', 'count'], is.positive);
    check.required([...limit, 'rate', 'interval'], is.duration);
    check.optional([...limit, 'burst'], is.positive);
  }
  return check.findings;
}

function checkRule(check: Checker, rule: Path): void {
  for (const backend of check.items([...rule, 'backendRefs'])) checkBackend(check, backend);
  for (const match of check.items([...rule, 'matches'])) {
    const isExpression = textAt(check.root, [...match, 'path', 'type']) === 'RegularExpression';
    check.optional([...match, 'path', 'value'], isExpression ? is.anything : is.path);
    checkPairs(check, [...match, 'headers']);
    checkPairs(check, [...match, 'queryParams']);
  }
  for (const filter of check.items([...rule, 'filters'])) checkFilter(check, rule, filter);

  const [request, attempt] = [
    [...rule, 'timeouts', 'request'],
    [...rule, 'timeouts', 'backendRequest'],
  ];
  const limit = milliseconds(textAt(check.root, request)) || Infinity;
  check.optional(request, is.duration);
  check.optional(attempt, (value) => is.duration(value) ?? (milliseconds(textAt(value, [])) > limit ? 'timeoutOrder' : null));
}

function checkBackend(check: Checker, backend: Path): void {
  check.required([...backend, 'name']);
  const isService = ['', 'Service'].includes(textAt(check.root, [...backend, 'kind']));
  if (isService) check.required([...backend, 'port'], is.port);
  else check.optional([...backend, 'port'], is.port);
  check.optional([...backend, 'weight'], is.weight);
}

function checkPairs(check: Checker, list: Path): void {
  const pairs = check.items(list);
  check.distinct(
    pairs.map((pair) => [...pair, 'name']),
    is.headerName,
  );
  for (const pair of pairs) check.required([...pair, 'value']);
}

function checkFilter(check: Checker, rule: Path, filter: Path): void {
  for (const field of ['requestHeaderModifier', 'responseHeaderModifier']) {
    checkPairs(check, [...filter, field, 'set']);
    checkPairs(check, [...filter, field, 'add']);
    check.distinct(check.items([...filter, field, 'remove']), is.headerName);
  }
  for (const field of ['requestRedirect', 'urlRewrite']) {
    check.optional([...filter, field, 'hostname'], is.exactHostname);
    const prefix = [...filter, field, 'path', 'replacePrefixMatch'];
    const matches = listAt(check.root, [...rule, 'matches']);
    const isOnePrefix = matches.length <= 1 && ['', 'PathPrefix'].includes(textAt(matches[0], ['path', 'type']));
    if (check.has(prefix) && !isOnePrefix) check.report(prefix, 'prefixNeedsOneMatch');
  }
  if (check.has([...filter, 'requestRedirect'])) {
    check.optional([...filter, 'requestRedirect', 'port'], is.port);
    const rewrites = check.items([...rule, 'filters']).some((other) => check.has([...other, 'urlRewrite']));
    if (check.items([...rule, 'backendRefs']).length > 0) check.report(filter, 'redirectWithBackends');
    else if (rewrites) check.report(filter, 'redirectWithRewrite');
  }
  if (check.has([...filter, 'requestMirror'])) checkBackend(check, [...filter, 'requestMirror', 'backendRef']);
}

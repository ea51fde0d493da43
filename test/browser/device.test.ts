import { expect, test } from 'vitest';
import { type DeviceScope, isMobileDevice, isWebKit } from '../../src/transport/device.ts';

const mac = 'Macintosh; Intel Mac OS X 10_15_7';
const linux = 'X11; Linux x86_64';
const iPhone = 'iPhone; CPU iPhone OS 18_7 like Mac OS X';
const chrome = 'AppleWebKit/537.36 (KHTML, like Gecko) Chrome/150.0.0.0 Safari/537.36';
const firefox = 'Gecko/20100101 Firefox/140.0';
const webKit = (product: string): string => `AppleWebKit/605.1.15 (KHTML, like Gecko) ${product} Safari/605.1.15`;
const safari = webKit('Version/26.0');
const touch = { maxTouchPoints: 5 };
const rotates = { onorientationchange: null };

function device(system: string, browser: string, more: Partial<DeviceScope['navigator']> = {}): DeviceScope {
  return { navigator: { userAgent: `Mozilla/5.0 (${system}) ${browser}`, ...more } };
}

test.each<[string, DeviceScope]>([
  ['an iPhone', device(iPhone, safari)],
  ['an iPad, or an iPhone in desktop mode', device(mac, safari, touch)],
  ['Chrome on an iPad', device(mac, webKit('CriOS/150'), touch)],
  ['Chrome on an Android tablet', device('Linux; Android 10; K', chrome, { userAgentData: { mobile: false } })],
  ['Firefox on an Android tablet', device('Android 14; Tablet', firefox)],
  ['a device with the mobile hint', device(linux, chrome, { userAgentData: { mobile: true } })],
  ['a device with the Android hint', device(linux, chrome, { userAgentData: { mobile: false, platform: 'Android' } })],
  ['Android in desktop mode', device(linux, chrome, { ...touch, platform: 'Linux armv81' })],
  ['Android that also hides its processor', { ...device(linux, firefox, touch), ...rotates }],
])('V13 counts %s as mobile', (_name, scope) => {
  expect(isMobileDevice(scope)).toBe(true);
});

test.each<[string, DeviceScope]>([
  ['a Mac', device(mac, safari, { maxTouchPoints: 0 })],
  ['Chrome on a Mac with a touch screen', device(mac, chrome, touch)],
  ['a Windows laptop with a touch screen', device('Windows NT 10.0; Win64; x64', chrome, touch)],
  ['a Linux laptop with a touch screen', device(linux, chrome, { ...touch, platform: 'Linux x86_64' })],
  ['a Chromebook', device('X11; CrOS x86_64 14541.0.0', chrome, { ...touch, platform: 'Linux aarch64' })],
  ['Linux on ARM', device(linux, firefox, { platform: 'Linux aarch64' })],
])('V13 counts %s as a computer', (_name, scope) => {
  expect(isMobileDevice(scope)).toBe(false);
});

test('recognizes WebKit behind any brand, and no other engine', () => {
  for (const product of ['Version/26.0', 'CriOS/150', 'FxiOS/140', 'EdgiOS/150']) {
    expect(isWebKit(device(iPhone, webKit(product)))).toBe(true);
  }
  expect(isWebKit(device(mac, chrome, { vendor: 'Apple Computer, Inc.' }))).toBe(true);
  expect(isWebKit(device(mac, chrome, { vendor: 'Google Inc.' }))).toBe(false);
  expect(isWebKit(device(mac, firefox))).toBe(false);
});

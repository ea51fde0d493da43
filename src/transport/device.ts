/** Recognizes the devices and engines whose limits no feature test reveals. */

/** The parts of a page's or worker's global object that identify its device. */
export interface DeviceScope {
  readonly navigator: {
    readonly userAgent: string;
    readonly platform?: string;
    readonly vendor?: string;
    readonly maxTouchPoints?: number;
    /** Only Chromium has it. */
    readonly userAgentData?: { readonly mobile: boolean; readonly platform?: string };
  };
}

/** Returns whether the engine is WebKit, as in Safari and in the other browsers of iPhones and iPads. */
export function isWebKit({ navigator: { userAgent, vendor = '' } }: DeviceScope): boolean {
  // Chromium also says `AppleWebKit`. On iOS, Chrome calls itself `CriOS`, and an app can set any user agent.
  return vendor.startsWith('Apple') || (userAgent.includes('AppleWebKit/') && !/Chrom(e|ium)\//.test(userAgent));
}

/** Returns whether the device is a phone or a tablet, which suspends a page soon after it is hidden (V13). */
export function isMobileDevice(scope: DeviceScope): boolean {
  const { userAgent, userAgentData, platform = '', maxTouchPoints = 0 } = scope.navigator;
  if (userAgentData?.mobile === true || userAgentData?.platform === 'Android') return true;
  if (/Mobi|Android|iPhone|iPad/.test(userAgent)) return true;
  // In desktop mode, the default of most tablets, iOS poses as a Mac and Android as Linux on x86.
  if (userAgent.includes('Macintosh')) return maxTouchPoints > 1 && isWebKit(scope);
  if (!userAgent.includes('Linux x86_64') || maxTouchPoints === 0) return false;
  // A laptop can have a touch screen too. But it does not contradict its user agent, and lacks this legacy event.
  return /arm|aarch/.test(platform) || 'onorientationchange' in scope;
}

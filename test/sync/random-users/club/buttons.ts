/** The labels of the buttons that several parts of the club's test look for. */
type Purpose =
  | 'recover'
  | 'join'
  | 'joinOther'
  | 'cancelJoin'
  | 'makeLink'
  | 'saveLink'
  | 'switchUser'
  | 'removeBrowsers';

export const buttons: Readonly<Record<Purpose, RegExp>> = {
  recover: /^Continue/,
  join: /^Join the shared/,
  joinOther: /^Join their/,
  cancelJoin: /^Cancel joining/,
  makeLink: /^(Create|Replace) my link/,
  saveLink: /^I have saved it$/,
  switchUser: /^Use this browser/,
  removeBrowsers: /^Remove .*other browser/,
};

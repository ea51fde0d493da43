/** The checkbox that brings back the controls and the parts of the drawing that a lesson or a task leaves out. */
import type { ReactElement } from 'react';

interface EverythingSwitchProps {
  readonly isOn: boolean;
  readonly onChange: (isOn: boolean) => void;
}

export function EverythingSwitch({ isOn, onChange }: EverythingSwitchProps): ReactElement {
  return (
    <label className="all-details">
      <input
        type="checkbox"
        checked={isOn}
        onChange={({ target }) => {
          onChange(target.checked);
        }}
      />
      All details and controls
    </label>
  );
}

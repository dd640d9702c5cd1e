import type { ComponentChildren, ComponentProps, JSX } from 'preact';
import { Icon, type IconName } from './Icon';
import './Button.css';

interface ButtonProps extends Omit<ComponentProps<'button'>, 'class' | 'icon' | 'label'> {
  variant?: 'primary' | 'normal' | 'quiet';
  isSmall?: boolean;
  icon?: IconName;
  /** The name and the tooltip of a button that shows only an icon. */
  label?: string;
  class?: string;
  children?: ComponentChildren;
}

export function Button(props: ButtonProps): JSX.Element {
  const {
    variant = 'normal',
    isSmall,
    icon,
    label,
    class: extraClass,
    children,
    ...attributes
  } = props;
  const classes = [
    'button',
    `button-${variant}`,
    isSmall && 'button-small',
    !children && 'button-icon',
    extraClass,
  ];
  return (
    <button
      type="button"
      class={classes.filter(Boolean).join(' ')}
      aria-label={label}
      title={label}
      {...attributes}
    >
      {icon && <Icon name={icon} size={isSmall ? 14 : 16} />}
      {children}
    </button>
  );
}

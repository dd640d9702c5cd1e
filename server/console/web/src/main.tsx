import './ui/tokens.css';
import './ui/base.css';
import { render } from 'preact';
import { App } from './app/App';
import { takeLoginCode } from './app/address';
import { startTheme } from './ui/theme';

startTheme();
const root = document.getElementById('console');
if (root) render(<App loginCode={takeLoginCode()} />, root);

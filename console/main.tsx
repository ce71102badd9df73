import './ui/styles/base.css';
import { render } from 'preact';
import { PAGES } from './pages/pages.ts';
import { App } from './shell/app.tsx';
import { installFavicon } from './shell/logo.tsx';
import { startRouter } from './shell/router.ts';
import { startTheme } from './shell/theme.ts';

startTheme();
startRouter();
installFavicon();
render(<App pages={PAGES} />, document.body);

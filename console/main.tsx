import { render } from 'preact';

render(<h1>Odradek</h1>, document.body);

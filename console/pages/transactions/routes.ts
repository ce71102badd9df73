import type { PageDefinition } from '../../shell/page-definition.ts';
import { TransactionPage } from './transaction-page.tsx';
import { TransactionsPage } from './transactions-page.tsx';

export const TRANSACTION_PAGES: readonly PageDefinition[] = [
  { path: 'transactions', component: TransactionsPage, nav: { label: 'Transactions', icon: 'transactions' } },
  { path: 'transactions/detail', component: TransactionPage },
];

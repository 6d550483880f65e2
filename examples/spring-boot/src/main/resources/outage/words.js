/** What the page says, in the reader's language. */

const WORDS = {
  en: {
    title: 'Kill Redis and keep shopping',
    lead: 'Two identical shops share these Redis servers, one with Lockstep and one without: kill the primary, and see which customers notice.',
    other: '中文',
    kill: 'Kill the primary',
    lockstep: 'With Lockstep',
    plain: 'Spring Boot alone',
    PRIMARY: 'primary', REPLICA: 'replica', ALONE: 'without a primary', DEAD: 'dead',
    calm: 'Each line below is a customer.',
    dead: 'The primary is down. The sentinels are electing a new one.',
    healing: 'There is a new primary. The killed server restarts in a few seconds.',
    refused: 'Not killed: the servers are not in sync yet.',
    gone: 'The shops are closed. Start them again, and reload this page.',
    answered: 'succeeded', slow: 'waiting', failed: 'failed', wrong: 'stale price or missing cart item',
    since: 'Counted since the last kill',
    sums: { ANSWERED: 'Requests', FAILED: 'Failed', longest: 'Longest wait', OLD_PRICE: 'Stale prices', LOST_ITEM: 'Missing cart items' },
    picture: 'Requests of the last 30 seconds, a line for each customer',
    killed: 'killed',
    seconds: n => `${n} s`,
    own: 'Buy something yourself',
    choice: 'Shop',
    apple: 'Apples', cherry: 'Cherries', lemon: 'Lemons', pear: 'Pears',
    add: 'Add to cart', change: 'New price', market: 'Market price: changes all the time',
    raise: 'Raise the price of lemons with plain SQL',
    raised: (shop, stored, shown) => `${shop}: the database had ${stored}, and a moment later the shop showed ${shown}`,
    unraised: 'A shop did not respond. Try again when Redis has a primary.',
    cart: 'Your cart', nothing: 'Nothing yet', sum: 'Total', empty: 'Empty the cart',
    note: 'A note for the shop', said: 'Saved note: ',
    waiting: s => `Waiting for a response, ${s} s …`,
    took: ms => `Completed in ${ms} ms`,
    error: (s, why) => `Failed after ${s} s: ${why}`,
    currency: 'EUR',
  },
  zh: {
    title: '杀掉它的 Redis，照样购物',
    lead: '两家一样的商店共用这组 Redis 服务器，一家用了 Lockstep，一家没用：杀掉主节点，看看哪家的顾客会察觉。',
    other: 'English',
    kill: '杀掉主节点',
    lockstep: '使用 Lockstep',
    plain: '仅 Spring Boot',
    PRIMARY: '主节点', REPLICA: '副本', ALONE: '无主节点', DEAD: '已停止',
    calm: '下面每一行是一位顾客。',
    dead: '主节点已被杀掉，哨兵正在选出新的主节点。',
    healing: '新的主节点已就位，被杀掉的服务器几秒后恢复。',
    refused: '没有杀掉：服务器尚未同步。',
    gone: '商店已关闭。请重新启动，然后刷新本页。',
    answered: '已响应', slow: '等待中', failed: '失败', wrong: '价格过时，或购物车缺了东西',
    since: '数字从上次杀掉主节点时算起',
    sums: { ANSWERED: '请求', FAILED: '失败', longest: '最长等待', OLD_PRICE: '过时价格', LOST_ITEM: '购物车缺失' },
    picture: '最近 30 秒的请求，每位顾客一行',
    killed: '杀掉',
    seconds: n => `${n} 秒`,
    own: '自己买点东西',
    choice: '商店',
    apple: '苹果', cherry: '樱桃', lemon: '柠檬', pear: '梨',
    add: '加入购物车', change: '新价格', market: '时价：随时变动',
    raise: '直接用 SQL 提高柠檬的价格',
    raised: (shop, stored, shown) => `${shop}：数据库中是 ${stored}，片刻之后商店显示 ${shown}`,
    unraised: '有商店没有响应。请等 Redis 有主节点后再试。',
    cart: '你的购物车', nothing: '还没有商品', sum: '合计', empty: '清空购物车',
    note: '给商店留言', said: '商店已记下：',
    waiting: s => `等待响应，已 ${s} 秒……`,
    took: ms => `${ms} 毫秒内响应`,
    error: (s, why) => `${s} 秒后失败：${why}`,
    currency: 'CNY',
  },
};

let language = localStorage.getItem('language')
  ?? (navigator.languages.find(name => /^(zh|en)/i.test(name)) ?? 'en').slice(0, 2).toLowerCase();

/** A word, or a sentence with something in it. */
export function say(key, ...parts) {
  const words = (WORDS[language] ?? WORDS.en)[key];
  return typeof words === 'function' ? words(...parts) : words;
}

export function number(value, digits = 0) {
  return value.toLocaleString(language, { minimumFractionDigits: digits, maximumFractionDigits: digits });
}

export function money(value) {
  return value.toLocaleString(language, { style: 'currency', currency: say('currency') });
}

/** Puts the words into the page. */
export function speak() {
  document.documentElement.lang = language === 'zh' ? 'zh-CN' : 'en';
  document.title = say('title');
  for (const element of document.querySelectorAll('[data-text]')) {
    element.textContent = say(element.dataset.text);
  }
  const other = document.getElementById('language');
  other.textContent = say('other');
  other.lang = language === 'zh' ? 'en' : 'zh-CN';
}

export function speakTheOther() {
  language = language === 'zh' ? 'en' : 'zh';
  localStorage.setItem('language', language);
  speak();
}

// Merges the streams of all shops and draws the latest snapshot.

const SILENCE = 2500; // ms after which a shop counts as offline
const RETRY = 1000; // ms between reconnection attempts
const BUYERS_SHOWN = 10;

const $ = (selector, root = document) => root.querySelector(selector);
const copy = id => $(id).content.firstElementChild.cloneNode(true);
const seconds = millis => (millis / 1000).toFixed(1) + " s";
const text = (node, value) => { if (node.textContent !== value) node.textContent = value; };

class Shop {
  constructor(name, port) {
    this.name = name;
    this.address = `${location.protocol}//${location.hostname}:${port}`;
    this.heard = -Infinity;
    this.card = copy("#shop");
    this.card.dataset.shop = name;
    text($(".badge", this.card), name);
    text($("h2", this.card), `Shop ${name}, port ${port}`);
    $(".crash", this.card).onclick = () => this.post("crash");
    $("#shops").append(this.card);
    this.connect();
  }

  connect() {
    const source = new EventSource(this.address + "/live/states");
    source.onmessage = message => {
      this.state = JSON.parse(message.data);
      this.heard = performance.now();
      redraw();
    };
    source.onerror = () => {
      source.close();
      this.heard = -Infinity;
      redraw();
      setTimeout(() => this.connect(), RETRY);
    };
  }

  get away() {
    return performance.now() - this.heard > SILENCE;
  }

  async post(what) {
    try {
      const answer = await fetch(`${this.address}/live/${what}`, { method: "POST" });
      if (!answer.ok) throw new Error(`${answer.status} ${await answer.text()}`);
    } catch (error) {
      failure = { shop: this, text: `Request to shop ${this.name} failed: ${error.message}`, at: performance.now() };
      redraw();
    }
  }
}

let shops = [];
let failure = null;
let planned = false;

function redraw() {
  if (planned) return;
  planned = true;
  requestAnimationFrame(() => {
    planned = false;
    draw();
  });
}

function draw() {
  const present = shops.filter(shop => !shop.away);
  const theatre = present.map(shop => shop.state.theatre).filter(Boolean)
    .reduce((one, other) => !one || other.evening >= one.evening ? other : one, null);
  drawProblem();
  shops.forEach(drawShop);
  $("#locking").disabled = !theatre;
  if (theatre) {
    drawSwitch(theatre, present);
    drawTotals(theatre);
    theatre.shows.forEach((show, i) => drawShow(showCard(i), show, theatre, buyersOf(show, present, theatre.locked)));
  }
}

/** Returns the active buyers, then the waiters, oldest first. */
function buyersOf(show, present, locked) {
  const buyers = present.flatMap(({ name, state }) => state.buyers
    .filter(buyer => buyer.show === show.name)
    .map(buyer => ({ ...buyer, shop: name, since: state.at - buyer.millis, seen: state.at })));
  return buyers
    .filter(one => !locked || !buyers.some(other => followsUpon(other, one)))
    .sort((one, other) => other.served - one.served || one.since - other.since);
}

/** Snapshots differ in age: a holder is stale if another acquired the lock after it was last seen. */
function followsUpon(other, one) {
  return one.served && other.served && !(one.shares && other.shares) && other.shop !== one.shop && other.since >= one.seen - 2;
}

function drawProblem() {
  const recent = failure && !failure.shop.away && performance.now() - failure.at < 5000 ? failure.text : "";
  const told = shops
    .map(shop => ({ name: shop.name, text: shop.away ? "offline, reconnecting every second" : shop.state.problem }))
    .filter(problem => problem.text)
    .map(problem => `Shop ${problem.name}: ${problem.text}.`);
  text($("#problem"), recent || told.join(" "));
}

function drawShop(shop) {
  shop.card.classList.toggle("away", shop.away);
  const buyers = shop.away ? [] : shop.state.buyers;
  const served = buyers.filter(buyer => buyer.served).length;
  text($(".doing", shop.card), shop.away ? "offline" : `${served} active, ${buyers.length - served} waiting`);
}

function drawSwitch(theatre, present) {
  const button = $("#locking");
  button.setAttribute("aria-checked", theatre.locked);
  button.onclick = () => present[0].post(`locking?on=${!theatre.locked}`);
  text($("b", button), theatre.locked ? "on" : "off");
}

function drawTotals(theatre) {
  for (const mode of ["locked", "unlocked"]) {
    const tile = $(`#totals [data-mode=${mode}]`);
    const { sold, twice } = theatre.totals[mode];
    tile.classList.toggle("now", theatre.locked === (mode === "locked"));
    text($(".sold", tile), String(sold));
    text($(".twice", tile), String(twice));
    $(".twice", tile).classList.toggle("bad", twice > 0);
  }
}

function showCard(i) {
  while ($("#shows").children.length <= i) {
    const card = copy("#show");
    for (let n = 0; n < BUYERS_SHOWN; n++) $(".buyers", card).append(document.createElement("li"));
    $("#shows").append(card);
  }
  return $("#shows").children[i];
}

function drawShow(card, show, theatre, buyers) {
  text($("h2", card), show.name.split("-")[0]);
  drawLock($(".lock", card), show, theatre, buyers);
  [...$(".buyers", card).children].forEach((chip, i) => drawBuyer(chip, buyers[i]));
  drawSeats($(".seats", card), show.seats);
  const sold = show.seats.filter(Boolean).length;
  const twice = show.seats.filter(shops => shops.length > 1).length;
  text($(".sold", card), `${sold} of ${show.seats.length}` + (twice ? `, ${twice} twice` : ""));
  $(".seats", card).setAttribute("aria-label", `${sold} seats of ${show.seats.length} sold, ${twice} of them twice`);
}

function drawLock(line, show, theatre, buyers) {
  const served = buyers.filter(buyer => buyer.served);
  const holder = theatre.locked && (served[0]?.shop ?? show.holder?.name);
  const readers = [...new Set(served.filter(buyer => buyer.shares).map(buyer => buyer.shop))].sort();
  const crashed = holder && shops.find(shop => shop.name === holder)?.away;
  line.classList.toggle("open", !theatre.locked);
  line.classList.toggle("free", theatre.locked && !holder);
  if (holder) line.dataset.shop = holder;
  else delete line.dataset.shop;
  text($("span", line),
    !theatre.locked ? (served.length > 1 ? `no lock: ${served.length} concurrent sales` : "no lock")
      : crashed ? `${holder} is offline, lock expires in ${seconds(show.holder?.millis ?? 0)}`
      : readers.length ? `${readers.join(", ")} ${readers.length > 1 ? "share" : "shares"} the lock, ${buyers.length - served.length} waiting`
      : holder ? `${holder} holds the lock, ${buyers.length - served.length} waiting`
      : show.seats.every(Boolean) ? "sold out" : "free");
}

function drawBuyer(chip, buyer) {
  chip.className = "";
  chip.classList.toggle("served", !!buyer?.served);
  chip.classList.toggle("shares", !!buyer?.shares);
  if (buyer) chip.dataset.shop = buyer.shop;
  else delete chip.dataset.shop;
  text(chip, buyer ? `${buyer.shop} ${seconds(buyer.millis)}` : "");
}

function drawSeats(grid, seats) {
  while (grid.children.length < seats.length) grid.append(document.createElement("i"));
  seats.forEach((shops, i) => {
    const seat = grid.children[i];
    if (seat.title === shops) return;
    seat.title = shops;
    seat.className = shops.length > 1 ? "twice" : "";
    seat.style.background = shops.length > 1 ? stripes(shops) : "";
    if (shops) seat.dataset.shop = shops[0];
    else delete seat.dataset.shop;
    text(seat, shops.length > 1 ? `${shops.length}×` : shops);
  });
}

/** One stripe for each shop that sold the seat. */
function stripes(shops) {
  const width = 100 / shops.length;
  return `linear-gradient(135deg, ${[...shops].map((shop, i) => `var(--${shop}) ${i * width}% ${(i + 1) * width}%`)})`;
}

try {
  const ports = await (await fetch("live/ports")).json();
  shops = Object.entries(ports).sort().map(([name, port]) => new Shop(name, port));
  setInterval(redraw, 500); // also detects a shop that stops sending
} catch (error) {
  text($("#problem"), `Could not load the list of shops: ${error.message}`);
}

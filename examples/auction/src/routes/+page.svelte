<h1>Sell something</h1>
<form method="POST" action="?/start">
  <label>Item <input name="item" required pattern={'.{0,80}'} title="At most 80 characters" /></label>
  <label>Duration in seconds <input name="seconds" type="number" required min="1" max="1000000" value="60" /></label>
  <button>Start the auction</button>
</form>

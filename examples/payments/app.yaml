# Splits each payment to a valid account into weekly instalments, with two JavaScript functions.
# It needs the image, or a build with the feature `javascript`.
apiVersion: vltava.dev/v1alpha1
kind: StreamsApp
metadata:
  name: payments
spec:
  clusterRef:
    name: demo
  functions:
    - name: isValidIban
      params:
        - {name: iban, type: string}
      returns: bool
      body: |
        const compact = iban.replaceAll(" ", "");
        if (!/^[A-Z]{2}\d{2}[A-Z\d]{11,30}$/.test(compact)) return false;
        const rotated = compact.slice(4) + compact.slice(0, 4);
        return BigInt(rotated.replace(/[A-Z]/g, (letter) => parseInt(letter, 36))) % 97n === 1n;
    - name: instalments
      params:
        - {name: total, type: decimal}
        - {name: parts, type: int}
        - {name: start, type: timestamp}
      returns: "list({amount: decimal(2), due: timestamp})"
      body: |
        if (parts < 1 || parts > 52) throw new Error(`cannot pay in ${parts} parts`);
        const each = total.div(parts, 2, "floor");
        const first = total.minus(each.times(parts - 1));
        return Array.from({length: parts}, (_, week) => {
          const due = new Date(start);
          due.setDate(due.getDate() + 7 * week);
          return {amount: week === 0 ? first : each, due};
        });
  sources:
    - name: payments
      topic: payments
      value: json
  pipelines:
    - name: schedule
      from: payments
      steps:
        - name: valid
          filter:
            where: isValidIban(value.iban)
        - name: split
          flatMap:
            each: instalments(value.amount, value.parts, value.time)
            key: string(value.iban)
      to:
        topic: instalments
  tests:
    - name: the first instalment has the odd cent
      input:
        - {from: payments, value: {iban: GB82WEST12345698765432, amount: 19.97, parts: 2, time: "2025-03-28T08:30:00Z"}}
      expect:
        - {to: instalments, key: GB82WEST12345698765432, value: {amount: 9.99, due: "2025-03-28T08:30:00Z"}}
        - {to: instalments, key: GB82WEST12345698765432, value: {amount: 9.98, due: "2025-04-04T08:30:00Z"}}
    - name: invalid payments have no instalments
      input:
        - {from: payments, value: {iban: GB82WEST12345698765423}}
        - from: payments
          value: {iban: GB82WEST12345698765432, amount: 5, parts: 0, time: "2025-03-28T08:30:00Z"}
          expectError: cannot pay in 0 parts
      expect: []

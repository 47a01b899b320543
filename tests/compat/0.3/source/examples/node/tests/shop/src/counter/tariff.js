exports.price = () => 1

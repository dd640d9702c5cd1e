//! The test vectors of RFC 9497, appendix A.1.2: VOPRF mode with `ristretto255-SHA512`.

use rand_chacha_03::rand_core::{CryptoRng, Error, RngCore, impls};

use crate::Rule;
use crate::lookup::{Blinded, Key};

struct Vector {
    inputs: &'static str,
    blinds: &'static str,
    blinded: &'static str,
    evaluated: &'static str,
    proof: &'static str,
    proof_scalar: &'static str,
    outputs: &'static str,
}

const PUBLIC_KEY: &str = "c803e2cc6b05fc15064549b5920659ca4a77b2cca6f04f6b357009335476ad4e";

const VECTORS: [Vector; 3] = [
    Vector {
        inputs: "00",
        blinds: "64d37aed22a27f5191de1c1d69fadb899d8862b58eb4220029e036ec4c1f6706",
        blinded: "863f330cc1a1259ed5a5998a23acfd37fb4351a793a5b3c090b642ddc439b945",
        evaluated: "aa8fa048764d5623868679402ff6108d2521884fa138cd7f9c7669a9a014267e",
        proof: "ddef93772692e535d1a53903db24367355cc2cc78de93b3be5a8ffcc6985dd066d4346421d17bf5117a2a1ff0fcb2a759f58a539dfbe857a40bce4cf49ec600d",
        proof_scalar: "222a5e897cf59db8145db8d16e597e8facb80ae7d4e26d9881aa6f61d645fc0e",
        outputs: "b58cfbe118e0cb94d79b5fd6a6dafb98764dff49c14e1770b566e42402da1a7da4d8527693914139caee5bd03903af43a491351d23b430948dd50cde10d32b3c",
    },
    Vector {
        inputs: "5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a",
        blinds: "64d37aed22a27f5191de1c1d69fadb899d8862b58eb4220029e036ec4c1f6706",
        blinded: "cc0b2a350101881d8a4cba4c80241d74fb7dcbfde4a61fde2f91443c2bf9ef0c",
        evaluated: "60a59a57208d48aca71e9e850d22674b611f752bed48b36f7a91b372bd7ad468",
        proof: "401a0da6264f8cf45bb2f5264bc31e109155600babb3cd4e5af7d181a2c9dc0a67154fabf031fd936051dec80b0b6ae29c9503493dde7393b722eafdf5a50b02",
        proof_scalar: "222a5e897cf59db8145db8d16e597e8facb80ae7d4e26d9881aa6f61d645fc0e",
        outputs: "8a9a2f3c7f085b65933594309041fc1898d42d0858e59f90814ae90571a6df60356f4610bf816f27afdd84f47719e480906d27ecd994985890e5f539e7ea74b6",
    },
    Vector {
        inputs: "00,5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a",
        blinds: "64d37aed22a27f5191de1c1d69fadb899d8862b58eb4220029e036ec4c1f6706222a5e897cf59db8145db8d16e597e8facb80ae7d4e26d9881aa6f61d645fc0e",
        blinded: "863f330cc1a1259ed5a5998a23acfd37fb4351a793a5b3c090b642ddc439b94590a0145ea9da29254c3a56be4fe185465ebb3bf2a1801f7124bbbadac751e654",
        evaluated: "aa8fa048764d5623868679402ff6108d2521884fa138cd7f9c7669a9a014267ecc5ac221950a49ceaa73c8db41b82c20372a4c8d63e5dded2db920b7eee36a2a",
        proof: "cc203910175d786927eeb44ea847328047892ddf8590e723c37205cb74600b0a5ab5337c8eb4ceae0494c2cf89529dcf94572ed267473d567aeed6ab873dee08",
        proof_scalar: "419c4f4f5052c53c45f3da494d2b67b220d02118e0857cdbcf037f9ea84bbe0c",
        outputs: "b58cfbe118e0cb94d79b5fd6a6dafb98764dff49c14e1770b566e42402da1a7da4d8527693914139caee5bd03903af43a491351d23b430948dd50cde10d32b3c8a9a2f3c7f085b65933594309041fc1898d42d0858e59f90814ae90571a6df60356f4610bf816f27afdd84f47719e480906d27ecd994985890e5f539e7ea74b6",
    },
];

/// Gives the scalars of a vector where the library draws random ones.
struct Scalars(Vec<u8>);

impl RngCore for Scalars {
    fn next_u32(&mut self) -> u32 {
        impls::next_u32_via_fill(self)
    }

    fn next_u64(&mut self) -> u64 {
        impls::next_u64_via_fill(self)
    }

    /// A scalar is drawn as 64 bytes in little-endian order.
    fn fill_bytes(&mut self, bytes: &mut [u8]) {
        bytes.fill(0);
        bytes[..32].copy_from_slice(self.0.drain(..32).as_slice());
    }

    fn try_fill_bytes(&mut self, bytes: &mut [u8]) -> Result<(), Error> {
        self.fill_bytes(bytes);
        Ok(())
    }
}

impl CryptoRng for Scalars {}

#[test]
fn both_sides_compute_the_vectors_of_the_rfc() {
    let bytes = |text| hex::decode(text).expect("hexadecimal");
    let key = Key::derive(&[0xa3; 32], b"test key").expect("a key");
    assert_eq!(hex::encode(key.public()), PUBLIC_KEY);
    for vector in VECTORS {
        let inputs = vector
            .inputs
            .split(',')
            .map(|input| String::from_utf8(bytes(input)).expect("ASCII"));
        let selectors =
            Vec::from_iter(inputs.filter_map(|input| Rule::Exact.apply(&input).expect("short")));
        let blinded =
            Blinded::with(&selectors, &mut Scalars(bytes(vector.blinds))).expect("blinded");
        assert_eq!(hex::encode(blinded.points()), vector.blinded);
        let answer = key
            .evaluate_with(blinded.points(), &mut Scalars(bytes(vector.proof_scalar)))
            .expect("evaluated");
        assert_eq!(
            [&answer.points, &answer.proof].map(hex::encode),
            [vector.evaluated, vector.proof]
        );
        let outputs = blinded.finalize(&answer, &key.public()).expect("verified");
        assert_eq!(
            String::from_iter(outputs.iter().map(|output| hex::encode(output.0))),
            vector.outputs
        );
        let own = selectors
            .iter()
            .map(|selector| hex::encode(key.output(selector).expect("evaluated").0));
        assert_eq!(String::from_iter(own), vector.outputs);
    }
}

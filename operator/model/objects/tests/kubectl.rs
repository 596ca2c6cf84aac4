//! Writes manifests in many forms, and compares our reading with that of the real kubectl.
//!
//! If kubectl reads a file, we must read the same objects without an error. If it refuses a file, we must give an error or a warning.

mod forms;
mod generate;

use std::collections::BTreeMap;
use std::fs;
use std::process::Command;

use operator_objects::manifest::{Budget, Manifest};
use rand::SeedableRng;
use rand::rngs::StdRng;
use serde_json::Value;

/// Stands for a name that is unique to the file, so that one run of kubectl can read all files.
const NAME: &str = "NAME";

#[derive(Debug, Clone, Copy)]
enum Encoding {
    Utf8,
    Utf8WithMark,
    Utf16Little,
    Utf16Big,
    Latin1,
}

impl Encoding {
    const ALL: [Self; 5] = [
        Self::Utf8,
        Self::Utf8WithMark,
        Self::Utf16Little,
        Self::Utf16Big,
        Self::Latin1,
    ];

    fn encode(self, text: &str) -> Vec<u8> {
        let marked = format!("\u{feff}{text}");
        match self {
            Self::Utf8 => text.into(),
            Self::Utf8WithMark => marked.into(),
            Self::Utf16Little => marked.encode_utf16().flat_map(u16::to_le_bytes).collect(),
            Self::Utf16Big => marked.encode_utf16().flat_map(u16::to_be_bytes).collect(),
            Self::Latin1 => text
                .chars()
                .map(|letter| u8::try_from(letter).unwrap_or(0xff))
                .collect(),
        }
    }
}

/// A file as both have read it.
struct Reading {
    text: String,
    ours: Manifest,
    /// `None` if kubectl refuses the file.
    theirs: Option<Vec<Value>>,
}

impl Reading {
    fn objects(&self) -> Vec<Value> {
        let documents = self.ours.documents.iter().flatten();
        documents.map(|document| document.object.clone()).collect()
    }

    fn has_error(&self) -> bool {
        self.ours.documents.iter().any(Result::is_err)
    }

    fn agrees(&self) -> bool {
        match &self.theirs {
            Some(theirs) => are_equal(&self.objects(), theirs) && !self.has_error(),
            None => self.has_error() || !self.ours.warnings.is_empty(),
        }
    }
}

fn are_equal(ours: &[Value], theirs: &[Value]) -> bool {
    ours.len() == theirs.len() && ours.iter().zip(theirs).all(is_equal)
}

fn is_equal(pair: (&Value, &Value)) -> bool {
    match pair {
        (Value::Array(ours), Value::Array(theirs)) => are_equal(ours, theirs),
        (Value::Object(ours), Value::Object(theirs)) => {
            ours.keys().eq(theirs.keys()) && ours.values().zip(theirs.values()).all(is_equal)
        }
        // serde_json does not read the last digit of kubectl's output exactly.
        (Value::Number(ours), Value::Number(theirs)) if ours.is_f64() && !theirs.is_i64() => {
            (ours.as_f64().unwrap() / theirs.as_f64().unwrap() - 1.0).abs() < 1e-15
        }
        (ours, theirs) => ours == theirs,
    }
}

/// `None` without kubectl.
fn read(files: impl IntoIterator<Item = (String, Encoding)>) -> Option<Vec<Reading>> {
    let mut kubectl = Command::new(perf_testing::Counterpart::Kubectl.find()?);
    let folder = tempfile::tempdir().unwrap();
    let mut readings = Vec::new();
    for (number, (text, encoding)) in files.into_iter().enumerate() {
        let bytes = encoding.encode(&text.replace(NAME, &format!("f{number}")));
        fs::write(folder.path().join(format!("f{number}.yaml")), &bytes).unwrap();
        let text = api_yaml::read(&bytes[..]).unwrap();
        readings.push(Reading {
            ours: Manifest::read(&text, &mut Budget::default()),
            text,
            theirs: None,
        });
    }
    // An empty patch prints each object as kubectl would send it. `--local` needs no server.
    kubectl.args([
        "patch",
        "--local",
        "--type=merge",
        "--patch={}",
        "--output=json",
        "--filename=.",
    ]);
    kubectl
        .current_dir(&folder)
        .env("HOME", folder.path())
        .env("KUBECONFIG", "none");
    let output = kubectl.output().unwrap();
    let mut objects = BTreeMap::<String, Vec<Value>>::new();
    for object in serde_json::Deserializer::from_slice(&output.stdout).into_iter::<Value>() {
        let object = object.unwrap();
        let name = object["metadata"]["name"].as_str().unwrap_or_default();
        objects
            .entry(name.split('-').next().unwrap().into())
            .or_default()
            .push(object);
    }
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(!objects.is_empty(), "{errors}");
    for (number, reading) in readings.iter_mut().enumerate() {
        let is_read = !errors.contains(&format!("f{number}.yaml"));
        reading.theirs = is_read.then(|| objects.remove(&format!("f{number}")).unwrap_or_default());
    }
    Some(readings)
}

fn assert_all(readings: &[Reading], is_right: impl Fn(&Reading) -> bool) {
    let wrong = Vec::from_iter(readings.iter().filter(|reading| !is_right(reading)));
    let reports = wrong.iter().take(20).map(|reading| {
        let errors = Vec::from_iter(
            reading
                .ours
                .documents
                .iter()
                .filter_map(|of| Some(&of.as_ref().err()?.message)),
        );
        let theirs = reading.theirs.clone().map_or("refuses".into(), Value::from);
        let (ours, warnings) = (Value::from(reading.objects()), &reading.ours.warnings);
        format!(
            "{:?}\n  kubectl:  {theirs}\n  Shardway: {ours} {errors:?} {warnings:?}\n",
            reading.text
        )
    });
    let reports: String = reports.collect();
    assert!(
        wrong.is_empty(),
        "{} of {} files:\n{reports}",
        wrong.len(),
        readings.len()
    );
}

fn utf8(texts: Vec<String>) -> impl Iterator<Item = (String, Encoding)> {
    texts.into_iter().map(|text| (text, Encoding::Utf8))
}

/// `SEED=2 cargo test ...` tries other files.
fn random() -> StdRng {
    StdRng::seed_from_u64(std::env::var("SEED").map_or(1, |seed| seed.parse().unwrap()))
}

#[test]
fn forms_that_kubectl_reads_give_the_same_objects() {
    let Some(readings) = read(utf8(forms::readable())) else {
        return;
    };
    assert_all(&readings, |of| of.theirs.is_some() && of.agrees());
}

#[test]
fn forms_that_kubectl_refuses_are_reported() {
    let Some(readings) = read(utf8(forms::refused())) else {
        return;
    };
    assert_all(&readings, |of| of.theirs.is_none() && of.agrees());
}

#[test]
fn text_that_kubectl_drops_without_a_message_is_an_error() {
    let Some(readings) = read(utf8(forms::truncated())) else {
        return;
    };
    assert_all(&readings, |of| {
        of.theirs == Some(of.objects()) && of.has_error()
    });
}

#[test]
fn random_scalars_have_the_same_type_and_value() {
    let mut random = random();
    let texts = (0..400).map(|_| generate::scalars(&mut random)).collect();
    let Some(readings) = read(utf8(texts)) else {
        return;
    };
    assert_all(&readings, Reading::agrees);
    assert!(readings.iter().filter(|of| of.theirs.is_some()).count() > 300);
}

#[test]
fn random_files_in_each_encoding_give_the_same_objects() {
    let mut random = random();
    let encodings = Encoding::ALL.into_iter().cycle().take(500);
    let Some(readings) = read(encodings.map(|encoding| (generate::file(&mut random), encoding)))
    else {
        return;
    };
    assert_all(&readings, Reading::agrees);
    assert!(readings.iter().filter(|of| of.theirs.is_some()).count() > 400);
}
